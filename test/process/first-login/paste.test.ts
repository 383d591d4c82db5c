// @module-tag full

// A login in a container: the user's browser is elsewhere, and can't reach the listener.

import { join } from "node:path"

import { describe, expect, test, vi } from "vitest"

import { serve } from "../../../packages/adapters/test/api.ts"
import { TOKENS } from "../../helpers/mocked-server.ts"
import { directory } from "../../session/profiles.ts"
import { type Input, runHere } from "../cli/run-here.ts"
import { place } from "./user.ts"

const CODE = "the-secret-code"

/** An MCP server that is its own authorization server, and has no device flow. */
async function container(refusals: Readonly<Record<string, readonly [number, string]>> = {}) {
  const posts = new Map<string, string>()
  const base = await serve(({ url = "" }, response, body) => {
    const issuer = base.slice(0, -1)
    const documents: Readonly<Record<string, object>> = {
      "/.well-known/oauth-authorization-server": {
        issuer,
        authorization_endpoint: `${base}authorize`,
        registration_endpoint: `${base}register`,
        token_endpoint: `${base}token`,
      },
      "/register": { client_id: "app" },
      "/token": TOKENS,
    }
    posts.set(url, body)
    const status = url in documents ? 200 : url === "/mcp" ? 401 : 404
    const [refusal, text] = refusals[url] ?? []
    response.writeHead(refusal ?? status, { "content-type": "application/json" })
    response.end(text ?? JSON.stringify(documents[url] ?? {}))
  })
  const home = directory()
  const own = { DISPLAY: undefined, WAYLAND_DISPLAY: undefined, XDG_STATE_HOME: home }
  const environment = { ...process.env, ...place(), ...own, QUORATE_PROFILE: join(home, "p") }
  const run = (words: readonly string[], input: Input = "") => runHere(words, environment, input)
  await run(["init", "--issuer", base.slice(0, -1), "--client-id", "app", "--key", "file"]).ended
  const commands = { login: ["login"], mcp: ["mcp", "login", `${base}mcp`, "--key", "file"] }
  return { commands, posts, run }
}

const pageIn = (printed: string): string => /log in at (\S+)/.exec(printed)?.[1] ?? ""

function redirectIn(printed: string): string {
  const { redirect_uri: uri, state } = Object.fromEntries(new URL(pageIn(printed)).searchParams)
  return `${uri}?state=${state}&code=${CODE}`
}

// Elsewhere there is always a display.
describe.runIf(process.platform === "linux")("without a display or the device flow", () => {
  test.for(["login", "mcp"] as const)(
    "%s takes the pasted address, and says what is wrong with other texts",
    async (name) => {
      const { commands, posts, run } = await container()
      const address = (): string => redirectIn(running.stderr())
      const running = run(commands[name], [
        () => CODE,
        () => pageIn(running.stderr()),
        () => address().replace("state=", "state=earlier"),
        () => address().replace(/&code.*/, ""),
        // The first line is an address too, whose code is cut off.
        () => `"${address().slice("http://".length, -4)}\n${address().slice(-4)}"`,
      ])

      const { code, stderr, stdout } = await running.ended

      expect(code).toBe(0)
      expect(stderr).toMatch(/fails to load.*to nobody/)
      expect(stderr).toMatch(/code alone[^]*the login page[^]*another login[^]*has no code/)
      expect(stderr + stdout).not.toContain(CODE.slice(0, -4))
      expect(posts.get("/token")).toMatch(new RegExp(`code=${CODE}&.*code_verifier=`))
    },
  )

  test("the listener can still finish the login", async () => {
    const { commands, run } = await container()
    const running = run(commands.login, [])
    await vi.waitFor(() => expect(running.stderr()).toContain("paste it here"))

    await fetch(redirectIn(running.stderr()))

    expect(await running.ended).toMatchObject({ code: 0 })
  })

  test("a paste from another issuer fails the login, and its code is never sent", async () => {
    const { commands, posts, run } = await container()
    const running = run(commands.login, [
      (): string => `${redirectIn(running.stderr())}&iss=https://other.example`,
    ])

    expect((await running.ended).stderr).toContain("the issuer in the redirect is not")
    expect(posts.has("/token")).toBe(false)
  })

  test("without a terminal, `mcp login` names one, and no command for another profile", async () => {
    const { commands, posts, run } = await container()

    const { stderr } = await run(commands.mcp).ended

    expect(stderr).toMatch(/hint: Run this command in an interactive terminal.*mcp invite/)
    expect(stderr).not.toContain("--import")
    expect(posts.get("/register")).not.toContain("device_code")
  })

  test.for([
    ["/register", 403, "Forbidden", /HTTP 403[^]*localhost:\d+.*--static-oauth-client-info/],
    ["/token", 400, '{"error":"invalid_target"}', /--disable-resource-parameter/],
  ] as const)(
    "if %s gets a %i, `mcp login` names the option",
    async ([path, status, text, hint]) => {
      const { commands, run } = await container({ [path]: [status, text] })
      const running = run(commands.mcp, [(): string => redirectIn(running.stderr())])

      const { stderr } = await running.ended

      expect(stderr).toMatch(hint)
      expect(stderr).toContain("in your MCP client's configuration")
    },
  )
})
