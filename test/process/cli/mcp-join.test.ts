import { readdirSync, rmSync } from "node:fs"
import { join as inFolder } from "node:path"

import { expect, test } from "vitest"

import { openSession } from "../../../src/session/open.ts"
import type { MemberStatus } from "../../../src/session/contracts/types.ts"
import { remoteServer } from "../../../packages/mcp/test/remote.ts"
import type { RemoteServer } from "../../../packages/mcp/test/remote-server.ts"
import { Desktop } from "./desktop.ts"
import { visit } from "./person.ts"

/** The lines of `status` that list a device. */
const DEVICES = /(?:here|away|connected)\b.* 0\.\d+\.\d+$/gm

async function ticketFor({ url }: RemoteServer, desktop: Desktop): Promise<string> {
  const inviting = desktop.start("invite", url, "--listen", "127.0.0.1:0")
  const [, ticket = ""] = await inviting.prints(/^(QUORATE1[A-Z2-7]+)\n$/)
  return ticket
}

test(
  "a server never gets a token of a login for another server, whatever address is given to `mcp join`",
  { tags: "full" },
  async () => {
    const own = await remoteServer()
    const stranger = await remoteServer()
    // Anybody can run a server that claims to use the same authorization server.
    stranger.issuer = own.issuer
    const [desktop, laptop] = [new Desktop(), new Desktop()]
    const login = desktop.start("login", own.url, "--key", "file")
    await visit(await desktop.page())
    expect(await login.ended).toMatchObject({ code: 0 })
    const join = async (url: string, ticket: string): Promise<object> => {
      const joining = laptop.start("join", url, "--key", "file")
      joining.process.stdin?.end(`${ticket}\n`)
      return joining.ended
    }

    const ticket = await ticketFor(own, desktop)
    const damaged = await join(own.url, ticket.slice(0, -9))
    const refused = await join(stranger.url, ticket)
    const forgotten = await laptop.start("status", stranger.url).ended
    const accepted = await join(own.url, await ticketFor(own, desktop))
    const shared = await laptop.start("status", own.url).ended

    expect(damaged).toMatchObject({
      code: 6,
      stderr: expect.stringContaining(`run: quorate mcp invite ${own.url}\n`),
    })
    expect(refused).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`is not for "${stranger.url}"`),
    })
    expect(forgotten.code).toBe(3)
    expect(accepted).toMatchObject({ code: 0 })
    // The device that was rejected has left the cluster again.
    expect(shared.stdout.match(DEVICES)).toHaveLength(2)
  },
)

test(
  "a device whose `mcp join` was killed at the end can join again, and is listed only once",
  { tags: "full" },
  async () => {
    const server = await remoteServer()
    const [desktop, laptop] = [new Desktop(), new Desktop()]
    const login = desktop.start("login", server.url, "--key", "file")
    await visit(await desktop.page())
    await login.ended
    const join = async (): Promise<string> => {
      const joining = laptop.start("join", server.url, "--key", "file")
      joining.process.stdin?.end(`${await ticketFor(server, desktop)}\n`)
      const { code, stdout } = await joining.ended
      expect(code).toBe(0)
      return stdout
    }
    await join()
    // `mcp join` writes this file last. Without it the profile looks as if the command had been
    // killed before.
    const [place = ""] = readdirSync(laptop.logins)
    rmSync(inFolder(laptop.logins, place, "server.json"))

    expect(await join()).toContain("had joined already")

    const { stdout } = await laptop.start("status", server.url).ended
    expect(stdout.match(DEVICES)).toHaveLength(2)
  },
)

test("a device that was removed can join again with `mcp join`", { tags: "full" }, async () => {
  const server = await remoteServer()
  const [desktop, laptop] = [new Desktop(), new Desktop()]
  const login = desktop.start("login", server.url, "--key", "file")
  await visit(await desktop.page())
  await login.ended
  const join = async (): Promise<object> => {
    const joining = laptop.start("join", server.url, "--key", "file")
    joining.process.stdin?.end(`${await ticketFor(server, desktop)}\n`)
    return joining.ended
  }
  expect(await join()).toMatchObject({ code: 0 })
  const [folder = ""] = readdirSync(desktop.logins)
  const [profile = ""] = readdirSync(inFolder(desktop.logins, folder), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name)
  const session = await openSession({ profile: inFolder(desktop.logins, folder, profile) })
  const others = (): readonly MemberStatus[] => session.status().members.filter(({ self }) => !self)
  await expect.poll(others).toHaveLength(1)
  await session.removeMember(others()[0]?.id ?? "")
  await session.close()

  expect(await join()).toMatchObject({ code: 0, stdout: expect.stringContaining("Joined") })

  const { stdout } = await desktop.start("status", server.url).ended
  expect(stdout.match(DEVICES)).toHaveLength(2)
})

test(
  "`mcp join` uses the ticket although a killed `mcp login` has left a login of this machine alone",
  { tags: "full" },
  async () => {
    const server = await remoteServer()
    const [desktop, laptop] = [new Desktop(), new Desktop()]
    for (const machine of [desktop, laptop]) {
      const login = machine.start("login", server.url, "--key", "file")
      await visit(await machine.page())
      await login.ended
    }
    const [place = ""] = readdirSync(laptop.logins)
    rmSync(inFolder(laptop.logins, place, "server.json"))

    const joining = laptop.start("join", server.url, "--key", "file")
    joining.process.stdin?.end(`${await ticketFor(server, desktop)}\n`)

    expect(await joining.ended).toMatchObject({ code: 0 })
    const { stdout } = await laptop.start("status", server.url).ended
    expect(stdout.match(DEVICES)).toHaveLength(2)
  },
)

test(
  "`mcp join` advises a standby login, and `mcp login` creates it",
  { tags: "full" },
  async () => {
    const server = await remoteServer()
    const [desktop, laptop] = [new Desktop(), new Desktop()]
    const login = desktop.start("login", server.url, "--key", "file")
    await visit(await desktop.page())
    await login.ended
    const joining = laptop.start("join", server.url, "--key", "file")
    joining.process.stdin?.end(`${await ticketFor(server, desktop)}\n`)
    expect((await joining.ended).stderr).toMatch(/quorate mcp login\s+\S+\s+--standby/)

    const standby = laptop.start("login", server.url, "--standby")
    await visit(await laptop.page())

    expect(await standby.ended).toMatchObject({ code: 0 })
    expect((await laptop.start("status", server.url).ended).stdout).toMatch(/standby +ready/)
  },
)
