/** The dashboard over HTTP: who can open it and what it shows. It never contains a token. */

import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"

import { onTestFinished, expect, test, vi } from "vitest"

import { deriveReadOnlyKey, revokeClient, readOrCreateClientSecret } from "../../src/clients.ts"
import type { TimedDashboardState, DashboardState } from "../../src/dashboard/page/picture.ts"
import { Dashboard } from "../../src/dashboard/server.ts"
import { loggedIn, open, server } from "../../../../test/session/profiles.ts"
import { inFrontOf, raw, type Served, served } from "../gateways.ts"

async function enter(one: Pick<Served, "ask">, code: string): Promise<string | null> {
  const init = { method: "POST", headers: { authorization: `Bearer ${code}` } }
  const response = await one.ask("/dashboard/enter", init)
  return response.ok ? ((await response.json()) as { pass: string }).pass : null
}

/** Collects the messages that a page receives. Rejects if the gateway rejects the page. */
async function watch(
  { gateway }: { readonly gateway: Pick<Served["gateway"], "url"> },
  pass: string,
): Promise<{
  readonly frames: TimedDashboardState[]
  readonly text: () => string
  readonly socket: WebSocket
}> {
  const url = `${gateway.url.replace("http", "ws")}/dashboard/live`
  const socket = new WebSocket(url, ["quorate.dashboard", `pass.${pass}`])
  onTestFinished(() => socket.close())
  const frames: TimedDashboardState[] = []
  let text = ""
  socket.addEventListener("message", ({ data }) => {
    text += String(data)
    frames.push(JSON.parse(String(data)) as TimedDashboardState)
  })
  await new Promise((resolve, reject) => {
    socket.addEventListener("message", resolve, { once: true })
    socket.addEventListener("error", () => reject(new Error("not opened")))
  })
  return { frames, text: () => text, socket }
}

test("the dashboard's page contains no secret, and its policy lets the browser run nothing else", async () => {
  const one = await served()

  const [page, program, other] = await Promise.all(
    ["/", "/dashboard/main.js", "/dashboard/files.ts"].map((path) => fetch(one.gateway.url + path)),
  )

  expect(page?.url).toBe(`${one.gateway.url}/dashboard/`)
  expect(page?.headers.get("content-security-policy")).toMatch(
    /default-src 'none'; script-src 'self';/,
  )
  expect(await page?.text()).not.toMatch(/<script>|\son\w+=|style="/)
  expect(program?.headers.get("content-type")).toMatch("text/javascript")
  expect(await program?.text()).not.toContain("import type")
  expect(other?.status).toBe(404)
})

test("the dashboard exchanges a secret for a pass that can only read", async () => {
  const one = await served()

  const pass = (await enter(one, one.secret)) ?? ""
  const { frames } = await watch(one, pass)

  expect(frames[0]).toMatchObject({ demo: false, stage: "ready", generation: 1 })
  expect(
    (await one.ask("/v1/token", { headers: { authorization: `Bearer ${pass}` } })).status,
  ).toBe(401)
  expect(await enter(one, "wrong")).toBeNull()
  await expect(watch(one, "wrong")).rejects.toThrow("not opened")
})

test("the dashboard's printed address opens once", async () => {
  const one = await served()
  const code = new URL(one.gateway.dashboard ?? "").hash.slice(1)

  const pass = await enter(one, code)

  expect(pass).toBe(await enter(one, one.secret))
  expect(await enter(one, code)).toBeNull()
})

test("a dashboard's page is told about a refresh, but never gets a token", async () => {
  const one = await served()
  const { frames, text } = await watch(one, (await enter(one, one.secret)) ?? "")

  const { accessToken } = await one.session.getToken({ mode: "force" })

  await vi.waitFor(() => expect(frames.at(-1)).toMatchObject({ generation: 2 }))
  expect(frames.at(-1)?.story.map(({ what }) => what)).toContain("refreshed")
  expect(text()).not.toContain(accessToken)
})

test("both of two dashboard pages show a change that happened before the second one opened", async () => {
  let changed = (): void => {}
  let generation = 1
  const show = {
    look: () => ({ generation }) as unknown as DashboardState,
    watch: (look: () => void) => ((changed = look), () => {}),
    act: null,
  }
  const door = { enter: () => null, admits: () => true }
  const dashboard = new Dashboard(show, door, {
    hosts: null,
    origins: new Set<string>(),
    secure: false,
  })
  const server = createServer().on("upgrade", (...from) => dashboard.upgrade(...from))
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => (dashboard.cut(), void server.close()))
  const { port } = server.address() as AddressInfo
  const gateway = { url: `http://127.0.0.1:${port}` }
  const first = await watch({ gateway }, "pass")
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] })
  onTestFinished(() => void vi.useRealTimers())

  generation = 2
  changed()
  await watch({ gateway }, "pass")
  vi.advanceTimersByTime(1_000)
  vi.useRealTimers()

  await vi.waitFor(() => expect(first.frames.at(-1)).toMatchObject({ generation: 2 }))
})

test("a dashboard's pass ends when its client is revoked", async () => {
  const one = await served()
  const { socket } = await watch(one, (await enter(one, one.secret)) ?? "")
  const closed = new Promise((resolve) => socket.addEventListener("close", resolve))

  revokeClient(one.clients, "default")

  expect(await closed).toMatchObject({ code: 1_008 })
})

test("another site's page may link to the dashboard, but not embed or call it", async () => {
  const one = await served()
  const headers = { "sec-fetch-site": "cross-site", origin: "https://evil.example" }

  const [page, renamed] = await Promise.all([
    raw(one, "/dashboard/", { "sec-fetch-site": "cross-site" }),
    raw(one, "/dashboard/", { host: "evil.example" }),
  ])
  const entered = await one.ask("/dashboard/enter", { method: "POST", headers })

  expect([page.status, renamed.status, entered.status]).toEqual([200, 403, 403])
})

test("a dashboard's visitor can log in only with the gateway's own secret, and only when a login is needed", async () => {
  const one = await served()
  const monitoring = deriveReadOnlyKey(one.secret)
  const post = async (path: string, secret: string): Promise<Readonly<Record<string, unknown>>> => {
    const init = {
      method: "POST",
      headers: { authorization: `Bearer ${secret}` },
      body: JSON.stringify({ do: "log-in", here: false }),
    }
    const response = await one.ask(`/dashboard/${path}`, init)
    return { status: response.status, ...((await response.json()) as object) }
  }

  const { key } = await post("enter", one.secret)
  const editor = await post("enter", readOrCreateClientSecret(one.clients, "my-editor"))
  await vi.waitFor(async () => expect((await post("enter", monitoring))["status"]).toBe(200))

  expect(editor).not.toHaveProperty("key")
  expect(await post("enter", monitoring)).not.toHaveProperty("key")
  expect((await post("do", monitoring))["status"]).toBe(401)
  expect((await post("do", one.secret))["status"]).toBe(401)
  expect(await post("do", String(key))).toMatchObject({
    error: { message: "the login still works" },
  })
  await one.session.logout({ revoke: false })
  const told = await post("do", String(key))
  expect(told).toMatchObject({ status: 200, code: expect.stringMatching(/^[A-Z-]{9}$/) })
  expect(String(told["url"])).toContain(`${one.as.issuer}/`)
  expect(
    (await one.ask("/v1/token", { headers: { authorization: `Bearer ${String(key)}` } })).status,
  ).toBe(401)
})

test("the dashboard shows what happened before its gateway started, if another process runs the member", async () => {
  const { profile, session } = await loggedIn(await server())
  await session.getToken({ mode: "force" })
  const ipcClient = await open({ profile })
  const stateDb = join(profile, "state.db")
  const one = await inFrontOf(ipcClient, { stateDb })

  const { frames } = await watch(one, (await enter(one, one.secret)) ?? "")
  await session.getToken({ mode: "force" })

  const story = (): unknown => frames.at(-1)?.story.map(({ what }) => what)
  await vi.waitFor(() => expect(story()).toEqual(["login", "refreshed", "refreshed"]))
  await vi.waitFor(() => expect(frames.at(-1)?.refreshes).toHaveLength(1))
  await session.logout({ revoke: false })
  await vi.waitFor(() => expect(frames.at(-1)).toMatchObject({ stage: "relogin", mayLogIn: true }))
  await vi.waitFor(() => expect(story()).toEqual(["login", "refreshed", "refreshed", "logout"]))
})
