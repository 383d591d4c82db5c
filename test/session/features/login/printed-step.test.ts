import { inspect } from "node:util"

import { expect, test, vi } from "vitest"

import type { LoginOptions, LoginStep } from "../../../../src/index.ts"
import { withPrintableText } from "../../../../src/session/features/login/printed-step.ts"
import { mockedServer } from "../../../helpers/mocked-server.ts"
import { app } from "./mocked-login.ts"

test("a step of a login prints as a sentence, but stays an object for programs", () => {
  const step = {
    type: "code",
    userCode: "ABCD-1234",
    url: "https://login.example/device",
    completeUrl: null,
    expiresAt: 1,
  } as const

  const shown = withPrintableText({ ...step })

  expect(inspect(shown)).toBe(
    "Open https://login.example/device on any device and enter the code ABCD-1234",
  )
  expect(Reflect.apply(String, null, [shown])).toBe(inspect(shown))
  expect(shown).toEqual(step)
  expect(JSON.parse(JSON.stringify(shown))).toEqual(step)
})

/** Begins a browser login, and returns its only step with the lines that it prints. */
async function printedPage(connection: string | undefined, options: LoginOptions = {}) {
  vi.stubEnv("BROWSER", undefined)
  vi.stubEnv("SSH_CONNECTION", connection)
  const session = await app(await mockedServer())
  const cancel = new AbortController()
  const steps: LoginStep[] = []
  const login = session.login({
    way: "browser",
    scope: "notes",
    progress: (step) => steps.push(step),
    openBrowser: () => cancel.abort(),
    signal: cancel.signal,
    ...options,
  })
  await expect(login).rejects.toMatchObject({ name: "AbortError" })
  expect(steps).toMatchObject([{ type: "page" }])
  const step = steps[0] as LoginStep & { readonly type: "page" }
  return { step, lines: inspect(step).split("\n") }
}

const SSH = "192.0.2.7 55000 192.0.2.8 22"

test("a login page's step says what to check, and names the configured redirect URI", async () => {
  const { lines, step } = await printedPage(undefined)

  expect(lines).toEqual([
    `Log in in your browser. If it doesn't open, go to ${step.url}`,
    "If the server's page shows an error, the provider must allow this client the redirect URI http://127.0.0.1/callback with any port. " +
      "If it compares the port, register a URI with a fixed one, and pass that with `redirectUri`. " +
      'The provider must also allow the scope "notes". If the client ID is wrong, correct it with `clientId`.',
  ])
})

test("over SSH, the step also names the port to forward", async () => {
  const { lines, step } = await printedPage(SSH, { redirectUri: "http://127.0.0.1/back" })

  const { port } = new URL(step.redirectUri)
  expect(lines).toEqual([
    expect.stringMatching(/^Log in in your browser\./),
    expect.stringContaining(`run: ssh -N -L ${port}:127.0.0.1:${port} `),
    expect.stringContaining("the redirect URI http://127.0.0.1/back with any port"),
  ])
})

test("a redirect URI with the application's own scheme has no port to forward", async () => {
  const { lines } = await printedPage(SSH, { redirectUri: "com.example.app:/callback" })

  expect(lines.slice(1)).toEqual([expect.stringContaining("URI com.example.app:/callback. ")])
})
