import { execFileSync } from "node:child_process"
import { randomBytes } from "node:crypto"
import { connect, createServer } from "node:net"
import { networkInterfaces } from "node:os"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"

import { expect, onTestFinished, test, vi } from "vitest"

import { freePort } from "../../../../cluster/free-port.ts"
import { codeText, parseCode } from "../../../../src/io/crypto/short-code.ts"
import { parseTicket, ticketText } from "../../../../src/io/crypto/ticket.ts"
import { startInvitationNode } from "../../../../src/io/network/invitation-node.ts"
import { joinCluster } from "../../../../src/session/process/join/join.ts"
import { fetchTicketForCode } from "../../../../src/session/features/invite/short-code.ts"
import { directory, loggedIn, open, server } from "../../profiles.ts"

test("an invitation continues if the application's callback throws, and a warning is emitted", async () => {
  const { session } = await loggedIn(await server())
  const warned = vi.spyOn(process, "emitWarning").mockReturnValue()
  onTestFinished(() => warned.mockRestore())
  const { code, ended, ticket } = await session.invite({
    code: true,
    attempted: ({ type }) => {
      throw new Error(`told of ${type}`)
    },
  })
  const { address, secret } = parseCode(code ?? "")

  await expect(fetchTicketForCode(codeText({ address, secret: secret ^ 1 }) ?? "")).rejects.toThrow(
    /./,
  )
  await joinCluster({ profile: directory(), ticket, key: "file" })

  expect(await ended).toMatchObject({ type: "joined" })
  expect(warned.mock.calls).toEqual(
    ["wrong-code", "asked", "joined"].map((type) => [new Error(`told of ${type}`)]),
  )
})

test.for(["expired", "withdrawn"] as const)(
  "an invitation is freed once it is %s, although its session stays open",
  { tags: "long" },
  async (type) => {
    const { session } = await loggedIn(await server())
    const invite = async (): Promise<WeakRef<object>> => {
      const invitation = await session.invite(
        type === "expired" ? { expiresInMs: 1_000 } : { code: true },
      )
      if (type === "withdrawn") await invitation.withdraw()
      expect(await invitation.ended).toEqual({ type })
      return new WeakRef(invitation.ended)
    }
    setFlagsFromString("--expose-gc")
    const collect = runInNewContext("gc") as () => void

    const ended = await invite()

    await expect.poll(() => (collect(), ended.deref() === undefined), { interval: 200 }).toBe(true)
  },
)

test.each(["owner-only", "witness"] as const)(
  "a device that is invited as %s has that role from the start",
  async (capability) => {
    const { session } = await loggedIn(await server())
    const { ended, ticket } = await session.invite({ capability })

    const { id } = await joinCluster({ profile: directory(), ticket, key: "file" })

    expect(await ended).toMatchObject({ type: "joined" })
    const newcomer = session.status().members.find((member) => member.id === id)
    expect(newcomer?.capability).toBe(capability)
  },
)

test("an inviter that can't be reached dials the new device, which keeps that port", async () => {
  const { session } = await loggedIn(await server(), { cluster: { listen: [] } })
  const [port, profile] = [await freePort(), directory()]
  const { ended, ticket } = await session.invite({ dial: `127.0.0.1:${port}` })
  expect(parseTicket(ticket)).toMatchObject({ addresses: [], listen: `/ip4/0.0.0.0/tcp/${port}` })

  await joinCluster({ profile, ticket, key: "file" })
  const joined = await open({ profile })

  expect(await ended).toMatchObject({ type: "joined" })
  const { accessToken } = await session.getToken()
  await expect.poll(async () => (await joined.getToken()).accessToken).toBe(accessToken)
})

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === "::1"),
)

test.runIf(hasIpv6)(
  "an inviter dials the new device over IPv6, also after it has joined",
  async () => {
    const { session } = await loggedIn(await server(), { cluster: { listen: [] } })
    const [port, profile] = [await freePort(), directory()]
    const { ticket } = await session.invite({ dial: `[::1]:${port}` })

    await joinCluster({ profile, ticket, key: "file" })
    const joined = await open({ profile })

    const { accessToken } = await session.getToken()
    await expect.poll(async () => (await joined.getToken()).accessToken).toBe(accessToken)
  },
)

test("a device that is dialled by name listens on IPv6 too, because the name may have no other address", async () => {
  const { session } = await loggedIn(await server(), { cluster: { listen: [] } })
  const port = await freePort()

  const { ticket } = await session.invite({ dial: `/dns/localhost/tcp/${port}` })

  expect(parseTicket(ticket).listen).toBe(`/ip6/::/tcp/${port}`)
})

test("a member's fixed port admits a device only with the secret of an open invitation", async () => {
  const port = await freePort()
  const { session } = await loggedIn(await server(), { cluster: { listen: [String(port)] } })
  const [invitation, withdrawn] = [await session.invite(), await session.invite()]
  await withdrawn.withdraw()
  const joinThere = async (text: string, changes = {}): Promise<unknown> => {
    const addresses = [`/ip4/127.0.0.1/tcp/${port}`]
    const ticket = ticketText({ ...parseTicket(text), addresses, ...changes })
    return joinCluster({ profile: directory(), ticket, key: "file" })
  }

  const refusal = { code: "BAD_TICKET" }
  await expect(joinThere(withdrawn.ticket)).rejects.toMatchObject(refusal)
  const guessed = joinThere(invitation.ticket, { secret: randomBytes(16) })
  await expect(guessed).rejects.toMatchObject(refusal)
  expect(session.status().members).toHaveLength(1)

  await joinThere(invitation.ticket)
  expect(await invitation.ended).toMatchObject({ type: "joined" })
})

test(
  "an invitation at a fixed port outlasts the setup of a witness",
  { tags: "long" },
  async () => {
    const port = await freePort()
    const { session } = await loggedIn(await server(), { cluster: { listen: [String(port)] } })
    const invitation = await session.invite()
    const repository = directory()
    execFileSync("git", ["init", "--quiet", "--bare", repository])

    await session.setWitnessStorage(`file://${repository}`)

    const addresses = [`/ip4/127.0.0.1/tcp/${port}`]
    const ticket = ticketText({ ...parseTicket(invitation.ticket), addresses })
    await joinCluster({ profile: directory(), ticket, key: "file" })
    expect(await invitation.ended).toMatchObject({ type: "joined" })
  },
)

test("a device at the dialled address gets nothing without the ticket's secret, and the right one still joins", async () => {
  const { session } = await loggedIn(await server(), { cluster: { listen: [] } })
  const port = await freePort()
  const attempts: string[] = []
  const { ticket } = await session.invite({
    dial: `127.0.0.1:${port}`,
    attempted: ({ type }) => void attempts.push(type),
  })
  let visits = 0
  const impostor = await startInvitationNode({
    signingSeed: randomBytes(32),
    listen: ["/ip4/127.0.0.1/tcp/0"],
    expectedKey: null,
    visit: async () => void (visits += 1),
  })
  onTestFinished(() => impostor.close())
  // Counts the handshakes that the inviter has given up.
  let hangUps = 0
  const front = createServer((socket) => {
    const back = connect(Number(impostor.addresses[0]?.split("/").at(-1)), "127.0.0.1")
    for (const end of [socket, back]) end.on("error", () => end.destroy())
    socket
      .on("close", () => (hangUps += 1))
      .pipe(back)
      .pipe(socket)
  }).listen(port, "127.0.0.1")

  await expect.poll(() => hangUps).toBeGreaterThan(0)
  front.close()

  expect([visits, attempts]).toEqual([0, []])
  await joinCluster({ profile: directory(), ticket, key: "file" })
  expect(attempts).toEqual(["asked", "joined"])
})

test("a device that waits to be dialled stops when its signal is aborted", async () => {
  const { session } = await loggedIn(await server(), { cluster: { listen: [] } })
  const invitation = await session.invite({ dial: `127.0.0.1:${await freePort()}` })
  await invitation.withdraw()
  const signal = AbortSignal.timeout(300)

  const joining = joinCluster({
    profile: directory(),
    ticket: invitation.ticket,
    key: "file",
    signal,
  })

  await expect(joining).rejects.toMatchObject({ name: "TimeoutError" })
})

test.each([
  [{ dial: "server.example" }, /a host and a port/],
  [{ dial: "server.example:99999" }, /a host and a port/],
  [{ dial: "4001" }, /only for listening/],
  [{ dial: "127.0.0.1:4001", code: true }, /not with a code/],
])("an invitation with %o is rejected", async (options, message) => {
  const { session } = await loggedIn(await server())

  await expect(session.invite(options)).rejects.toMatchObject({
    code: "INVALID_OPTIONS",
    message: expect.stringMatching(message),
  })
})

test("a device that neither listens nor has a storage can't invite", async () => {
  const { session } = await loggedIn(await server(), { cluster: { listen: [] } })

  await expect(session.invite()).rejects.toThrow("no device could join")
})
