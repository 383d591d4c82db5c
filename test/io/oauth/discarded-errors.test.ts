// Requests whose failure no caller receives.

import { afterEach, expect, test, vi } from "vitest"

import { probeServer, requestServerTime } from "../../../src/io/oauth/probe.ts"
import { revoke } from "../../../src/io/oauth/revoke.ts"
import { setVariables } from "../machine/imitated.ts"
import { settingsOf, startServer, stopAll } from "./attempts.ts"

afterEach(stopAll)
afterEach(() => vi.restoreAllMocks())

/** Turns the debug log on, and returns a function that reads it. */
function debugLog(): () => string {
  setVariables({ QUORATE_LOG: "debug" })
  const stderr = vi.spyOn(console, "error").mockImplementation(() => {})
  return () => stderr.mock.calls.join("\n")
}

test("a failed revocation logs its cause, and no secret", async () => {
  const server = await startServer()
  const { clientId } = server.clients.post
  const settings = settingsOf(server, { clientId, clientAuthentication: "client_secret_post" })
  const provider = { settings, clientSecret: "SECRET" }
  const log = debugLog()

  await revoke(provider, "SECRET")
  await stopAll()
  await revoke(provider, "SECRET")
  await revoke({ ...provider, endpoints: { revocation: `${server.issuer}/?SECRET` } }, "SECRET")

  expect(log()).toMatch(/cannot revoke a login: error=http_401/)
  expect(log()).toMatch(/cannot revoke a login: error="DISCOVERY_FAILED.*ECONNREFUSED/)
  expect(log()).toMatch(/cannot revoke a login: error=ECONNREFUSED/)
  expect(log()).not.toContain("SECRET")
})

test("a probe and a request for the time log the errors that they ignore", async () => {
  const { issuer } = await startServer()
  const settings = { issuer: `${issuer}/other`, tokenEndpoint: `${issuer}/token?SECRET` }
  const log = debugLog()

  await probeServer(settings, 20_000)
  expect(log()).toMatch(/cannot fetch the server's metadata: error="DISCOVERY_FAILED/)
  await stopAll()
  await requestServerTime(settings, 20_000)

  expect(log()).toMatch(/cannot fetch the server's metadata: .*ECONNREFUSED/)
  expect(log()).toMatch(/cannot ask for the server's time: .*ECONNREFUSED/)
  expect(log()).not.toContain("SECRET")
})
