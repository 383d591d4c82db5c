// @module-tag long

/** Runs the functions of the guides as they are printed. */

import { writeFileSync } from "node:fs"
import { createRequire, stripTypeScriptTypes } from "node:module"
import { join } from "node:path"

import { createElement } from "react"
import { create } from "react-test-renderer"
import { expect, onTestFinished, test, vi } from "vitest"

import { freePort } from "../../cluster/free-port.ts"
import type { Newcomer, Session } from "../../src/index.ts"
import { startBucket } from "../helpers/bucket.ts"
import { blocks, ROOT } from "../helpers/docs.ts"
import { visit } from "../process/cli/person.ts"
import { directory, loggedIn, login, open, server } from "./profiles.ts"

const GUIDES = ["docs/guides/embedding.md", "docs/guides/vendors.md"]
const cluster = { listen: ["127.0.0.1:0"] }

async function printed<T>(name: string): Promise<(...args: unknown[]) => T> {
  const { text = "" } =
    blocks("ts", GUIDES).find((one) => one.text.includes(`function ${name}(`)) ?? {}
  const file = join(directory(), "sample.mjs")
  const source = stripTypeScriptTypes(text)
    .replace('"quorate"', JSON.stringify(join(ROOT, "src/index.ts")))
    .replace('"react"', JSON.stringify(createRequire(import.meta.url).resolve("react")))
  writeFileSync(file, source)
  return (await import(file))[name]
}

async function closedLater(opening: Promise<Session>): Promise<Session> {
  const session = await opening
  onTestFinished(() => session.close())
  return session
}

async function home() {
  const as = await server()
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const device = (name: string) => ({
    profile: directory(),
    name,
    provider,
    cluster,
    key: "file" as const,
  })
  return { as, desk: device("desk"), laptop: device("laptop") }
}

const voters = (session: Session) => session.status().members.filter(({ role }) => role === "voter")

test("React draws both devices after a join", async () => {
  const { as, desk, laptop } = await home()
  const { session: inviter } = await loggedIn(as, desk)
  const useLogin = await printed<{ banner: unknown; devices: { name: string }[] }>("useLogin")
  const { code } = await inviter.invite({ code: true })

  const joined = await open(laptop)
  const view = create(
    createElement(function Devices() {
      const { banner, devices } = useLogin(joined)
      return banner === null ? devices.map(({ name }) => name).join() : "a banner"
    }),
  )
  onTestFinished(() => view.unmount())

  await joined.join(code ?? "")

  await vi.waitFor(() => expect(view.toJSON()).toBe("desk,laptop"))
})

test("a paired device gets a standby login", async () => {
  const { as, desk, laptop } = await home()
  const { session: inviter } = await loggedIn(as, desk)
  const session = await open({ ...laptop, ticket: (await inviter.invite()).ticket })
  const logIn = await printed<Promise<void>>("logIn")

  await logIn(session, { way: "browser", openBrowser: (url: string) => void visit(url) })

  expect(session.status().standby).toBe("ready")
})

test("with a bucket's key in the options, a device refreshes alone, later also without them", async () => {
  const { as, desk, laptop } = await home()
  const { url } = await startBucket()
  const keys = { accessKeyId: "key", secretAccessKey: "secret" }
  const openWithBucket = await printed<Promise<Session>>("openWithBucket")
  const first = await closedLater(openWithBucket(desk, url, keys))
  await login(as, first)
  const invitation = await first.invite()

  const second = await closedLater(
    openWithBucket({ ...laptop, ticket: invitation.ticket }, url, keys),
  )
  await invitation.completed()
  await Promise.all([first.close(), second.close()])

  expect(await (await open(laptop)).getToken({ mode: "force" })).toMatchObject({ generation: 2 })
  expect(Object.values(process.env)).not.toContain(keys.secretAccessKey)
})

test(
  "a hosted witness gets no token even if it asks to be a full member, and gives a device its quorum",
  { tags: "full" },
  async () => {
    const { as, desk, laptop } = await home()
    const { session: first } = await loggedIn(as, desk)
    const hostWitness = await printed<Promise<Session>>("hostWitness")
    const admitWitness = await printed<Promise<Uint8Array>>("admitWitness")
    const admit = (newcomer: Newcomer) => admitWitness(first, { ...newcomer, capability: "full" })

    const witness = await closedLater(
      hostWitness(directory(), `127.0.0.1:${await freePort()}`, admit),
    )
    const second = await open({ ...laptop, ticket: (await first.invite()).ticket })
    await vi.waitFor(() => expect(voters(second)).toHaveLength(3), { timeout: 90_000 })
    await first.close()

    expect(await second.getToken({ mode: "force" })).toMatchObject({ source: "refresh" })
    await expect(witness.getToken()).rejects.toThrow(/witness/)
    expect(as.counters().tokensSentTwice).toBe(0)
  },
)

test("a short command acts as the account that the other device has switched to", async () => {
  const { as, desk, laptop } = await home()
  const { url } = await startBucket()
  const witnessKeys = { accessKeyId: "key", secretAccessKey: "secret" }
  const more = { cluster: { ...cluster, witnessStorage: url, witnessKeys }, origins: [as.issuer] }
  const { session: first } = await loggedIn(as, { ...desk, ...more })
  const invitation = await first.invite()
  const second = await open({ ...laptop, ...more, ticket: invitation.ticket })
  await invitation.completed()
  await second.close()
  const { accessToken } = await first.login(await as.mint({ accountId: "bob" }))
  await first.close()
  const post = await printed<Promise<number>>("post")
  const send = vi.spyOn(globalThis, "fetch")
  onTestFinished(() => send.mockRestore())

  await post({ ...laptop, ...more }, as.userinfoEndpoint, "")

  const [, init] = send.mock.calls.find(([to]) => to === as.userinfoEndpoint) ?? []
  expect(new Headers(init?.headers).get("authorization")).toBe(`Bearer ${accessToken}`)
})

test("an IPC client catches up through its primary process, and a single device needs nobody", async () => {
  const { as, desk, laptop } = await home()
  const { session: voter } = await loggedIn(as, desk)
  await open({ ...laptop, ticket: (await voter.invite()).ticket })
  const client = await open(laptop)
  await vi.waitFor(async () => expect(await client.catchUp()).toBe(true))
  const { session: alone } = await loggedIn(as)

  expect(await alone.catchUp()).toBe(true)
})

test("a daemon hears of a revoked grant once, and not of the user's own sign-out", async () => {
  const { as, desk } = await home()
  const { refreshToken, session: daemon } = await loggedIn(as, desk)
  const titles: string[] = []
  ;(await printed<void>("watchLogin"))(daemon, (title: string) => titles.push(title))
  const cli = await open(desk)

  as.revokeFamily(refreshToken)
  await expect(cli.getToken({ mode: "force" })).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
  await vi.waitFor(() => expect(titles).toHaveLength(1), 20_000)
  await login(as, cli)
  await cli.signOut()
  await vi.waitFor(() => expect(daemon.status().cause).toBe("logged_out"), 20_000)

  expect(titles).toEqual(["Log in again to restore the service"])
})
