// `refreshOnce` in the tabs of real browsers, bundled through the package's export conditions.
// @module-tag long

import { readFileSync } from "node:fs"
import type { IncomingMessage, ServerResponse } from "node:http"
import { join } from "node:path"
import { json } from "node:stream/consumers"
import { fileURLToPath } from "node:url"

import { build } from "esbuild"
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest"

import type { AuthorizationServerOptions } from "../../../cluster/authorization-server/start.ts"
import {
  backEndContract,
  type Client,
  clientOf,
  type Grant,
  HELD_MS,
  startGrant,
} from "../../../packages/refresh-once/test/contract.ts"
import { type Caller, compare, perform } from "../../../packages/refresh-once/test/differential.ts"
import { isThere } from "../../external/programs.ts"
import {
  type Browser,
  type BrowserName,
  CONTROL_SCRIPT,
  type Site,
  startBrowser,
  startSite,
  type Tab,
} from "./tab-driver.ts"

interface Settings {
  readonly library?: "oidc-client-ts" | "Supabase"
  /** The options of `refreshOnce`, or null for the library alone. */
  readonly options?: object | null
  readonly storage?: "localStorage" | "sessionStorage"
  readonly contentSecurityPolicy?: string
  readonly server?: AuthorizationServerOptions
}

interface Application extends Grant {
  readonly site: Site
  readonly open: () => Promise<Tab>
  /** Opens a tab and logs it in. */
  readonly first: () => Promise<Tab>
  /** Blocks the tab's event loop until the returned function is called. */
  readonly freeze: (tab: Tab) => Promise<() => void>
}

const SERVICE_WORKER = { worker: "/worker.js" }
const [page] = (
  await build({
    entryPoints: [join(import.meta.dirname, "tab-page.mjs")],
    bundle: true,
    minify: true,
    format: "esm",
    write: false,
  })
).outputFiles
const worker = readFileSync(fileURLToPath(import.meta.resolve("quorate/fetch/worker.js")))

/**
 * Translates Supabase's requests for the authorization server. Its logout names no refresh token.
 */
async function supabase({ server }: Grant, request: IncomingMessage): Promise<Response> {
  const post = (url: string, form: object): Promise<Response> =>
    fetch(url, {
      method: "POST",
      body: new URLSearchParams({ ...form, client_id: server.clientId }),
    })
  if (request.url?.includes("/logout") === true) {
    return post(server.revocationEndpoint, { token: request.headers.authorization?.slice(7) })
  }
  const form = { grant_type: "refresh_token", ...((await json(request)) as object) }
  const response = await post(server.tokenEndpoint, form)
  return Response.json({ ...((await response.json()) as object), user: { id: "ada" } }, response)
}

/** Each application has a new origin, and so an empty storage. */
async function application(browser: Browser, settings: Settings = {}): Promise<Application> {
  const { library = "oidc-client-ts", options = {}, storage = "localStorage" } = settings
  const grant = await startGrant(settings.server)
  const { clientId, issuer } = grant.server
  const inPage = { clientId, dpop: settings.server?.dpop, issuer, library, options, storage }
  const html = `<script>SETTINGS = ${JSON.stringify(inPage)}</script>
    <script type="module">import "/page.js"; ${CONTROL_SCRIPT}</script>`
  let frozen = Promise.withResolvers<ServerResponse>()
  const site = await startSite((request, response) => {
    const { url = "" } = request
    const send = (type: string, body: string | Uint8Array = ""): void =>
      void response.setHeader("content-type", type).end(body)
    response.setHeader("content-security-policy", settings.contentSecurityPolicy ?? "")
    if (url === "/page.js") send("text/javascript", page?.contents)
    else if (url === "/worker.js") send("text/javascript", worker)
    else if (url === "/freeze") frozen.resolve(response)
    else if (!url.startsWith("/supabase/")) send("text/html", html)
    else
      void supabase(grant, request).then(
        async (reply) => {
          response.statusCode = reply.status
          send("application/json", await reply.text())
        },
        () => response.destroy(),
      )
  })
  onTestFinished(site.close)
  const open = () => site.tab((query) => browser.open(`http://127.0.0.1:${site.port}/${query}`))
  return {
    ...grant,
    site,
    open,
    async first() {
      const tab = await open()
      await tab.run(`app.logIn(${JSON.stringify(await grant.server.mint())})`)
      return tab
    },
    async freeze(tab) {
      frozen = Promise.withResolvers()
      void tab.run(`{ const x = new XMLHttpRequest(); x.open("GET", "/freeze", false); x.send() }`)
      const response = await frozen.promise
      return () => response.end()
    },
  }
}

/** Resolves with the new refresh token. */
const refresh = (tab: Tab): Promise<string> => tab.run("app.refresh()")
/** `window.open` copies sessionStorage, as the browser's "Duplicate tab" does. */
const duplicate = ({ site }: Application, tab: Tab): Promise<Tab> =>
  site.tab((query) => void tab.run(`void open("/${query}")`))

describe.for<BrowserName>(["chromium", "firefox-esr"])("%s", (name) => {
  describe.runIf(isThere(name))("tabs", { timeout: 120_000 }, () => {
    let browser: Browser
    beforeAll(async () => void (browser = await startBrowser(name)))
    afterAll(() => browser.close())
    /** Only Chromium keeps a shared worker alive without a tab. */
    const surviving = name === "chromium" ? [{}, SERVICE_WORKER] : [SERVICE_WORKER]

    describe("the contract", () => {
      let shared: Promise<Application> | undefined
      backEndContract(async (): Promise<Client> => {
        onTestFinished(() => (shared = undefined))
        const tab = await (await (shared ??= application(browser))).open()
        await tab.run(`void (client = (${clientOf.toString()})(fetch, forget))`)
        return {
          post: (...args) => tab.run(`client.post(...${JSON.stringify(args)})`),
          abort: () => tab.run("client.abort()"),
          forget: (token) => tab.run(`client.forget(${JSON.stringify(token)})`),
        }
      })
    })

    describe.for(["oidc-client-ts", "Supabase"] as const)("%s", (library) => {
      const inSession = { library, storage: "sessionStorage" } as const

      test("alone, a duplicated tab ends the login", async () => {
        const app = await application(browser, { ...inSession, options: null })
        const tab = await app.first()
        const copy = await duplicate(app, tab)
        await refresh(tab)

        await expect(refresh(copy)).rejects.toThrow(/./)
        expect(app.server.counters().familiesRevoked).toBe(1)
      })

      test("duplicated tabs share one refresh, and one that falls behind catches up", async () => {
        const app = await application(browser, inSession)
        const tab = await app.first()
        const tabs = [tab, await duplicate(app, tab), await duplicate(app, tab)]
        const sleeper = await duplicate(app, tab)

        expect(new Set(await Promise.all(tabs.map(refresh))).size).toBe(1)
        const newest = await refresh(tab)

        expect(await refresh(sleeper)).toBe(newest)
        expect(app.server.counters()).toMatchObject({ posts: 2, familiesRevoked: 0 })
      })

      test("a logout in a tab that has fallen behind can't be undone by another", async () => {
        const app = await application(browser, inSession)
        const tab = await app.first()
        const [behind, other] = [await duplicate(app, tab), await duplicate(app, tab)]
        await refresh(tab)

        await behind.run("app.logOut()")

        await expect(refresh(other)).rejects.toThrow(/./)
      })

      test("a logout isn't undone by a refresh that was in flight", async () => {
        const app = await application(browser, { library, server: { delayAfterCommitMs: HELD_MS } })
        const [tab, other] = [await app.first(), await app.open()]
        const outcome = refresh(tab).catch(() => "logged out")
        await app.rotated(1)

        const loggedOut = other.run("app.logOut()")
        await expect.poll(() => other.run(HAS_NOTED_LOGOUT)).toBe(true)
        app.server.knobs.delayAfterCommitMs = 0
        await loggedOut

        expect(await outcome).toBe("logged out")
      })
    })

    test.for(surviving)("the response survives a reload of the only tab: %j", async (options) => {
      const app = await application(browser, { options, server: { delayAfterCommitMs: HELD_MS } })
      const tab = await app.first()
      void refresh(tab).catch(() => {})
      await app.rotated(1)

      const reloaded = await app.site.tab((query) => void tab.run(`location.replace("/${query}")`))
      app.server.knobs.delayAfterCommitMs = 0

      expect(app.server.isAlive(await refresh(reloaded))).toBe(true)
      expect(app.server.counters().posts).toBe(1)
    })

    test.for(surviving)("the response survives closing the only tab: %j", async (options) => {
      const app = await application(browser, { options, server: { delayAfterCommitMs: HELD_MS } })
      const tab = await app.first()
      void refresh(tab).catch(() => {})
      await app.rotated(1)

      await tab.close()
      app.server.knobs.delayAfterCommitMs = 0
      await expect.poll(() => app.server.counters().inFlight).toBe(0)
      const next = await app.open()

      expect(app.server.isAlive(await refresh(next))).toBe(true)
      expect(await next.run("reports")).toMatchObject([{ shared: true, locked: true }])
    })

    test.for(["waits for it", "is idle"])(
      "the response survives closing its tab while another one %s",
      async (state) => {
        const app = await application(browser, { server: { delayAfterCommitMs: HELD_MS } })
        const tab = await app.first()
        const idle = state === "is idle" ? await app.open() : undefined
        void refresh(tab).catch(() => {})
        await app.rotated(1)
        const other = idle ?? (await app.open())
        const waiting = idle ? undefined : refresh(other)
        // In Firefox the sender waits for its worker's lock twice, and a connected tab once.
        const waiters = name === "firefox-esr" ? 3 : 1
        await expect.poll(() => other.run(MOST_WAITERS)).toBeGreaterThanOrEqual(waiters)

        await tab.close()
        // By the time that a new tab has loaded, a worker without a tab has ended.
        await app.open()
        app.server.knobs.delayAfterCommitMs = 0

        expect(app.server.isAlive(await (waiting ?? refresh(other)))).toBe(true)
        expect(app.server.counters().posts).toBe(1)
      },
    )

    test.runIf(name === "firefox-esr")(
      "a service worker waits for a response that takes over a minute",
      { tags: ["thorough"], timeout: 300_000 },
      async () => {
        const settings = { options: SERVICE_WORKER, server: { delayAfterCommitMs: 70_000 } }
        const app = await application(browser, settings)

        expect(app.server.isAlive(await refresh(await app.first()))).toBe(true)
        expect(app.server.counters().posts).toBe(1)
      },
    )

    test.for([{}, SERVICE_WORKER, { worker: false }])(
      "requests are as with plain fetch: %j",
      { timeout: 600_000 },
      async (options) => {
        const tab = await (await application(browser, { options })).open()
        const through =
          (send: string): Caller =>
          (...args) =>
            tab.run(`(${perform.toString()})(${send}, ...${JSON.stringify(args)})`)

        await compare(through("plainFetch"), through("fetch"), 20)

        expect(await tab.run("reports.length")).toBeGreaterThan(0)
      },
    )

    test("a clock that is 100 days ahead removes no record", async () => {
      const app = await application(browser, {
        storage: "sessionStorage",
        options: { worker: false },
      })
      const tab = await app.first()
      const [sleeper, ahead] = [await duplicate(app, tab), await app.first()]
      await refresh(tab)

      await ahead.run("{ const now = Date.now; Date.now = () => now() + 100 * 86_400_000 }")
      await refresh(ahead)

      expect(app.server.isAlive(await refresh(sleeper))).toBe(true)
    })

    test("a frozen tab doesn't block the others", async () => {
      const app = await application(browser, { server: { delayAfterCommitMs: HELD_MS } })
      const [tab, other] = [await app.first(), await app.open()]
      const pending = refresh(tab)
      await app.rotated(1)

      const thaw = await app.freeze(tab)
      app.server.knobs.delayAfterCommitMs = 0
      const token = await refresh(other)
      thaw()

      expect(await pending).toBe(token)
      expect(app.server.counters().posts).toBe(1)
    })

    test("after the window, an old tab refreshes with the newest token", async () => {
      const settings = { storage: "sessionStorage", options: { worker: false } } as const
      const app = await application(browser, settings)
      const tab = await app.first()
      const sleeper = await duplicate(app, tab)
      await refresh(tab)

      await sleeper.run("{ const now = Date.now; Date.now = () => now() + 61_000 }")

      expect(app.server.isAlive(await refresh(sleeper))).toBe(true)
      expect(app.server.counters()).toMatchObject({ refreshes: 2, tokensSentTwice: 0 })
    })

    test.for([
      { contentSecurityPolicy: "worker-src 'none'" },
      { options: { worker: "/missing.js" } },
    ])("if no worker starts, the page sends and says so: %j", async (settings) => {
      const app = await application(browser, { ...settings, storage: "sessionStorage" })
      const tab = await app.first()
      const copy = await duplicate(app, tab)

      expect(await refresh(tab)).toBe(await refresh(copy))
      expect(await tab.run("reports")).toMatchObject([{ locked: true, crashSafe: false }])
    })

    test("tabs with DPoP and a server's nonce keep the login", async () => {
      const app = await application(browser, { storage: "sessionStorage", server: { dpop: true } })
      const tab = await app.first()
      await refresh(tab)
      const tabs = [tab, await duplicate(app, tab), await duplicate(app, tab)]

      const tokens = await Promise.all(tabs.map(refresh))

      expect(tokens.map((token) => app.server.isAlive(token))).toEqual([true, true, true])
      expect(app.server.counters()).toMatchObject({ refreshes: 2, familiesRevoked: 0 })
    })
  })
})

/** The largest number of requests that wait for one lock. */
const MOST_WAITERS = `navigator.locks.query().then(({ pending }) =>
  Math.max(...pending.map((one) => pending.filter(({ name }) => name === one.name).length)))`

/**
 * A logout notes its time, and then waits for the lock of the refresh in flight, if it names it.
 */
const HAS_NOTED_LOGOUT = `new Promise((resolve) => {
  indexedDB.open("refresh-once").onsuccess = ({ target: { result } }) => {
    result.transaction("records").objectStore("records").count("logout").onsuccess = ({ target }) =>
      resolve(target.result > 0)
    result.close()
  }
})`
