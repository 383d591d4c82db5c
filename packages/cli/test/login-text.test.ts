import { beforeEach, expect, test, vi } from "vitest"

import { stepText } from "../src/commands/login/steps.ts"

beforeEach(() => {
  for (const name of ["BROWSER", "SSH_TTY"]) vi.stubEnv(name, undefined)
})

test.each([
  ["192.0.2.7 55000 192.0.2.8 22", /ssh -N -L 8400:127\.0\.0\.1:8400 \S+@192\.0\.2\.8$/],
  ["192.0.2.7 55000 192.0.2.8 2222", /ssh -p 2222 -N -L 8400:127\.0\.0\.1:8400 \S+@192\.0\.2\.8$/],
])(
  "a login over SSH (%s) names the port to forward to the user's browser",
  (connection, command) => {
    vi.stubEnv("SSH_CONNECTION", connection)
    const url = "https://login.example/authorize"
    const redirectUri = "http://127.0.0.1:8400/callback"

    const [first, second] = stepText({ type: "page", url, redirectUri, scope: null })

    expect(first).toMatch(command)
    expect(second).toBe(`then log in there at ${url}`)
  },
)

test.each([
  [1_800_000, "waiting for 5 min"],
  [90_500, "waiting for 1 min 30 s"],
])("a code that lives %i ms is announced with %j", (lifeMs, text) => {
  vi.spyOn(Date, "now").mockReturnValueOnce(0)
  const code = { userCode: "u", url: "https://login.example/device", completeUrl: null }

  expect(stepText({ type: "code", ...code, expiresAt: lifeMs }).at(-1)).toBe(text)
})
