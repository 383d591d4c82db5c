import { createHash } from "node:crypto"
import { execFileSync } from "node:child_process"

import { expect, test } from "vitest"

import { API_SCOPES, FIRST, isFor, minted, NOTES, PHOTOS } from "../../session/apis.ts"
import { lab } from "./quorate.ts"

const digest = (token: unknown): string =>
  `sha256:${createHash("sha256").update(String(token)).digest("hex")}`

test("`token` prints only the access token, and exits with 3 before a login", async () => {
  const one = await lab()
  await one.setUp()
  const before = await one.run("token")
  const minted = await one.server.mint()

  const login = await one.runWithInput(JSON.stringify(minted), "login", "--import", "-")
  const token = await one.run("token")

  expect(before).toMatchObject({ code: 3, stdout: "" })
  expect(before.stderr).toMatch(/^quorate: .+\nhint: .+\n$/)
  expect(login).toMatchObject({ code: 0, stderr: "" })
  expect(token).toEqual({ code: 0, stdout: `${minted.access_token}\n`, stderr: "" })
  expect(await one.run("token", "--header")).toMatchObject({
    stdout: `Authorization: Bearer ${minted.access_token}\n`,
  })
})

test("`token --json` prints exactly the documented keys, wherever the global options are", async () => {
  const one = await lab()
  const minted = await one.loggedIn()

  const after = await one.json("token", "--profile", one.profile)
  const before = await one.run("--profile", one.profile, "--json", "token")

  expect(Object.keys(after.value)).toEqual([
    "access_token",
    "token_type",
    "expires_at",
    "generation",
    "epoch",
    "source",
  ])
  expect(after.value).toMatchObject({
    access_token: minted.access_token,
    token_type: "Bearer",
    generation: 1,
    epoch: 1,
    source: "cache",
  })
  const left = Number(after.value["expires_at"]) - Date.now() / 1_000
  expect(Number.isInteger(after.value["expires_at"])).toBe(true)
  expect(Math.abs(left - 300)).toBeLessThan(20)
  expect(JSON.parse(before.stdout)).toEqual(after.value)
})

test("`token --force` and `token --rejected` refresh the current token, but not an older one", async () => {
  const one = await lab()
  await one.loggedIn()

  const forced = await one.json("token", "--force")
  expect(forced).toMatchObject({ code: 0, value: { generation: 2, source: "refresh" } })

  const second = forced.value["access_token"]
  const rejected = await one.json("token", "--rejected", digest(second))
  expect(rejected).toMatchObject({ code: 0, value: { generation: 3, source: "refresh" } })

  // The rejected token is no longer the current one, so the caller gets the current one without a
  // refresh.
  const late = await one.runWithInput(`${String(second)}\n`, "token", "--rejected", "-", "--json")
  expect(JSON.parse(late.stdout)).toEqual({ ...rejected.value, source: "cache" })
  const short = await one.json("token", "--min-ttl", "400")
  // A token that was just refreshed is not refreshed again only because its lifetime is too short.
  expect(short).toMatchObject({ code: 0, value: { generation: 3, unmet: "min_ttl" } })
  expect(one.server.counters()).toMatchObject({ posts: 2, refreshes: 2, tokensSentTwice: 0 })
})

test("`token --cached-only` prints a valid token, and exits with 4 when there is none", async () => {
  const one = await lab()
  await one.setUp()
  const nobody = await one.run("token", "--cached-only")
  const minted = await one.server.mint()
  await one.runWithInput(JSON.stringify(minted), "login", "--import", "-")
  const valid = await one.run("token", "--cached-only")
  const ended = { ...(await one.server.mint()), expires_at: 1_000 }
  await one.runWithInput(JSON.stringify(ended), "login", "--import", "-")

  const expired = await one.json("token", "--cached-only")

  expect(nobody).toMatchObject({ code: 4, stdout: "" })
  expect(valid).toMatchObject({ code: 0, stdout: `${minted.access_token}\n` })
  expect(expired).toMatchObject({ code: 4, value: { error: { code: "NO_VALID_TOKEN" } } })
  expect(one.server.counters().posts).toBe(0)
})

test("`token --timeout` exits with 4 when the server cannot be reached in time", async () => {
  const one = await lab()
  await one.loggedIn()
  await one.server.setOffline(true)
  const away = await one.json("token", "--force", "--timeout", "1")
  expect(away).toMatchObject({ code: 4, value: { error: { code: "TIMEOUT" } } })
  // The old token is still valid.
  expect(await one.run("token")).toMatchObject({ code: 0 })
})

test.each([
  [401, "invalid_client"],
  [400, "unauthorized_client"],
  [400, "invalid_scope"],
  [400, "use_dpop_nonce"],
])("`token` fails at once if the server rejects the client with %i %s", async (status, error) => {
  const one = await lab({ turnAway: { status, remaining: 99, retryAfter: null, error } })
  await one.loggedIn()

  const refused = await one.json("token", "--force")

  expect(refused).toMatchObject({ code: 6, value: { error: { code: "CLIENT_REFUSED" } } })
})

test("if the server rejects the client, each `token --force` sends one request and reports its result", async () => {
  const refusal = { status: 401, remaining: 99, retryAfter: null, error: "invalid_client" }
  const one = await lab({ turnAway: refusal })
  await one.loggedIn()
  const host = one.start("run")
  await host.prints(/started/)
  await one.run("token", "--force")
  const before = one.server.counters().posts

  const refused = await one.json("token", "--force")
  const after = one.server.counters().posts
  one.server.knobs.turnAway = null
  const accepted = await one.json("token", "--force")

  expect(refused).toMatchObject({ code: 6, value: { error: { code: "CLIENT_REFUSED" } } })
  expect([before, after]).toEqual([1, 2])
  expect(accepted).toMatchObject({ code: 0, value: { generation: 2 } })
  expect(one.server.counters().posts).toBe(3)
})

test(
  "the pause after a failed refresh continues from one command to the next",
  { tags: "long" },
  async () => {
    const one = await lab()
    await one.loggedIn()
    await one.server.setOffline(true)
    await one.run("token", "--force", "--timeout", "8")

    const next: number[] = []
    for (let count = 0; count < 5; count += 1) {
      next.push(Number((await one.json("status")).value["next_attempt_at"] ?? 0))
    }

    // The time is given in whole seconds, and is missing after the pause.
    expect(Math.max(...next)).toBeLessThanOrEqual((next[0] ?? 0) + 1)
  },
)

test("`token` exits with 3 when the server has ended the login", async () => {
  const one = await lab()
  const minted = await one.loggedIn()
  one.server.revokeFamily(minted.refresh_token)

  const ran = await one.json("token", "--force")

  expect(ran).toMatchObject({ code: 3, value: { error: { code: "LOGIN_REQUIRED" } } })
})

test("no command prints the refresh token or has a token in its arguments", async () => {
  const one = await lab({ delayBeforeCommitMs: Infinity })
  const minted = await one.loggedIn()
  const refreshing = one.start("token", "--force", "--json")
  await expect.poll(() => one.server.counters().inFlight).toBe(1)
  const processes = execFileSync("ps", ["-eo", "args"], { encoding: "utf8" })
  one.server.knobs.delayBeforeCommitMs = 0
  await refreshing.ended
  await one.run("status")
  await one.run("status", "--json")
  await one.run("login", "--import", one.file("bad", `{"refresh_token": "${minted.refresh_token}`))
  await one.runWithInput(minted.refresh_token, "login", "--import", "-")
  await one.run("login", minted.refresh_token)
  await one.run(`--client-secret=${minted.refresh_token}`, "token")
  await one.run("token", "--min-ttl", minted.refresh_token)
  await one.run(minted.refresh_token)
  await one.run("logout")

  const words = one.allOutput().match(/[A-Za-z0-9_-]{16,}/g) ?? []

  expect(processes).toContain("token --force --json")
  expect(processes).not.toContain(minted.refresh_token)
  expect(processes).not.toContain(minted.access_token)
  expect(words.length).toBeGreaterThan(3)
  expect(words.filter((word) => one.server.numberOf(word) !== undefined)).toEqual([])
})

test("`token --rejected` accepts the Authorization header of the rejected request", async () => {
  const one = await lab()
  const { access_token } = await one.loggedIn()

  const header = await one.run("token", "--rejected", `Authorization: Bearer ${access_token}`)
  const again = await one.run("token", "--rejected", `Bearer ${header.stdout.trim()}`)

  expect([header.code, again.code]).toEqual([0, 0])
  expect(new Set([access_token, header.stdout.trim(), again.stdout.trim()]).size).toBe(3)
})

test("`token --rejected` strips quotation marks, and notes other text around the token", async () => {
  const one = await lab()
  const { access_token } = await one.loggedIn()

  const named = await one.run("token", "--rejected", `TOKEN=${access_token}`)
  const quoted = await one.runWithInput(`"${access_token}"\n`, "token", "--rejected", "-")

  expect(named).toMatchObject({ code: 0, stdout: `${access_token}\n` })
  expect(named.stderr).toContain("Pass only the token")
  expect(named.stderr).not.toContain(access_token)
  for (const odd of ['""', '"sha256:zz"'])
    expect(await one.run("token", "--rejected", odd)).toEqual({ ...quoted, code: 0, stderr: "" })
  expect(one.server.counters()).toMatchObject({ refreshes: 1 })
})

test("`token --resource` prints the token for one API of the login, and rejects an API that the login does not name", async () => {
  const one = await lab({ apiScopes: API_SCOPES })
  await one.setUp()
  const file = one.file("response.json", JSON.stringify(await minted(one.server)))
  const named = [FIRST, NOTES, PHOTOS].flatMap(({ resource }) => ["--target", resource])
  expect(await one.run("login", "--import", file, ...named)).toMatchObject({ code: 0 })
  const tokenFor = async (...options: readonly string[]): Promise<string> =>
    isFor(one.server, (await one.run("token", ...options)).stdout.trim())

  expect(await tokenFor("--resource", NOTES.resource)).toBe("https://notes.example read write")
  expect(await tokenFor()).toBe("https://first.example read write")
  expect(await tokenFor("--resource", NOTES.resource)).toBe("https://notes.example read write")
  expect(one.server.counters().posts).toBe(1)
  expect(await one.run("token", "--resource", "https://other.example")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("run `quorate login` again, and list it in --target"),
  })
})
