// What a device is told when its join fails. `mailbox.test.ts` has the waits, in virtual time.
// @module-tag long

import { execFileSync } from "node:child_process"

import { expect, onTestFinished, test, vi } from "vitest"

import { hasQuorumAlone } from "../../../../src/core/status/alone.ts"
import {
  describeError,
  describeStage,
  type Session,
  type StageAction,
} from "../../../../src/index.ts"
import { parseTicket, type Ticket, ticketText } from "../../../../src/io/crypto/ticket.ts"
import { directory, loggedIn, login, open, server } from "../../profiles.ts"

const URL = "https://storage.invalid/ada.git"
const SLOW = { timeout: 120_000 }

/** The desk can be reached only through its storage, of which the laptop doesn't know. */
async function home() {
  const host = directory()
  execFileSync("git", ["init", "-q", "--bare", `${host}/ada.git`])
  vi.stubEnv("GIT_CONFIG_PARAMETERS", `'url.${host}/.insteadOf=https://storage.invalid/'`)
  onTestFinished(() => void vi.unstubAllEnvs())
  const as = await server()
  const { session: desk } = await loggedIn(as, { cluster: { listen: [], witnessStorage: URL } })
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const profile = directory()
  const laptop = await open({ profile, provider, cluster: { listen: [] } })
  const { ticket } = await desk.invite()
  return { as, desk, laptop, path: `${host}/ada.git`, profile, ticket }
}

/** @returns the device's ID, once it votes beside the storage. */
async function link(device: Session, ticket: string): Promise<string> {
  const { id } = await device.join(ticket, { cluster: { witnessStorage: URL } })
  await expect.poll(() => hasQuorumAlone(device.status()), { timeout: 60_000 }).toBe(true)
  return id
}

const changed = (ticket: string, changes: Partial<Ticket>): string =>
  ticketText({ ...parseTicket(ticket), ...changes })

/** As a renderer process gets the error, and sends the button back. */
async function buttonsAfter(work: Promise<unknown>): Promise<readonly StageAction[]> {
  const error = await work.then(
    () => expect.unreachable(),
    (thrown: unknown) => thrown,
  )
  return JSON.parse(JSON.stringify(describeError(structuredClone(error)).actions))
}

test(
  "a device without a storage is offered the ticket's, and keeps its consent",
  SLOW,
  async () => {
    const { as, desk, laptop, ticket } = await home()
    await login(as, laptop)
    const steps: string[] = []
    const options = { ticket, joinProgress: ({ type }: { type: string }) => steps.push(type) }
    const [discard] = await buttonsAfter(laptop.join(ticket))

    const buttons = await buttonsAfter(laptop.perform(discard!, options))

    const warning = expect.stringContaining(`contacts ${URL} with your credentials`)
    expect(buttons).toMatchObject([{ type: "join", discardLogin: true, warning }])
    expect(JSON.stringify(buttons)).not.toContain(ticket)
    expect(steps).toEqual([])

    await laptop.perform(buttons[0]!, options)

    expect((await laptop.getToken()).accessToken).toBe(desk.peekToken().accessToken)
  },
)

test("the consent is kept if only a standby login is left to give up", SLOW, async () => {
  const { as, desk, laptop, ticket } = await home()
  const refreshToken = await login(as, laptop)
  await laptop.login({ standby: true, way: "browser", openBrowser: as.completeLogin })
  as.revokeFamily(refreshToken)
  await laptop.getToken({ mode: "force" }).catch(() => {})
  const [discard] = await buttonsAfter(laptop.join(ticket))
  const [throughStorage] = await buttonsAfter(laptop.perform(discard!, { ticket }))

  await laptop.perform(throughStorage!, { ticket })

  expect((await laptop.getToken()).accessToken).toBe(desk.peekToken().accessToken)
})

test("a button uses only the URL that its ticket may name", SLOW, async () => {
  const { laptop, path, ticket } = await home()
  const [button] = await buttonsAfter(laptop.join(ticket))
  const hostile = changed(ticket, { storage: path })
  const withPassword = changed(ticket, { storage: "https://secret@storage.invalid/ada.git" })

  expect(button).not.toHaveProperty("discardLogin")
  expect(await buttonsAfter(laptop.join(hostile))).toEqual([])
  expect(await buttonsAfter(laptop.join(withPassword))).toEqual([button])
  for (const [witnessStorage, text] of [
    [URL, hostile],
    [path, hostile],
    [path, ticket],
    [null, hostile],
  ] as const) {
    const pressing = laptop.perform({ ...button, witnessStorage } as StageAction, { ticket: text })
    await expect(pressing).rejects.toMatchObject({ problem: "not_offered" })
  }
})

test("a ticket that seems expired is called so, unless its inviter accepts it", SLOW, async () => {
  const { laptop, ticket: valid } = await home()
  const ticket = changed(valid, { expiresAtMs: Date.now() - 3_600_000 })

  const error = await laptop.join(ticket).catch((thrown: unknown) => thrown)

  expect(error).toMatchObject({ code: "BAD_TICKET", problem: "ticket_expired" })
  expect(describeError(error)).toMatchObject({
    text: expect.stringMatching(/^The ticket has expired.*check the clocks/),
    actions: [],
  })

  const join = describeStage(laptop.status()).actions.find(({ type }) => type === "join")
  await laptop.perform(join!, { ticket, witnessStorage: URL })

  expect(await laptop.getToken()).toMatchObject({ epoch: 1 })
})

test("a device that is removed through the storage can't repeat its join", SLOW, async () => {
  const { desk, laptop, ticket } = await home()
  const id = await link(laptop, ticket)

  await desk.removeMember(id)

  await expect(laptop.join(ticket)).rejects.toMatchObject({ code: "ALREADY_INITIALIZED" })
})

test(
  "a device that is shut out can press the button of a failed invitation",
  { ...SLOW, tags: "full" },
  async () => {
    const { desk, laptop, profile, ticket } = await home()
    const id = await link(laptop, ticket)
    await laptop.close()
    await desk.removeMember(id)
    await desk.getToken({ mode: "force", timeoutMs: 60_000 })
    const again = await open({ profile })
    await again.catchUp()
    const [button] = await buttonsAfter(again.invite())

    await again.perform(button!, { ticket: (await desk.invite()).ticket, witnessStorage: URL })

    expect(await again.getToken()).toMatchObject({ epoch: 1 })
  },
)
