// A session can use the login of another tool. It never refreshes that login.

import { execFileSync } from "node:child_process"
import { readdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { inspect } from "node:util"

import { expect, onTestFinished, test, vi } from "vitest"

import {
  type FollowedTool,
  openSession,
  type Session,
  type SessionEvent,
} from "../../../src/index.ts"
import { directory } from "../../../test/session/profiles.ts"

/** A tool that stores its tokens as codex does. */
class Tool {
  readonly path = join(directory(), "auth.json")
  #tokens = 0

  /** The tool has logged in or refreshed, and replaces its file. */
  save(expiresInMs = 600_000, account = "ada"): string {
    const claims = Buffer.from(JSON.stringify({ sub: account })).toString("base64url")
    const accessToken = `at.${claims}.${(this.#tokens += 1)}`
    const tokens = { accessToken, refreshToken: "its own", expiresAt: Date.now() + expiresInMs }
    writeFileSync(`${this.path}.new`, JSON.stringify({ tokens }))
    renameSync(`${this.path}.new`, this.path)
    return accessToken
  }
}

async function following(tool: Tool, read: FollowedTool["read"] = "/tokens"): Promise<Session> {
  const session = await openSession({ follow: { path: tool.path, read } })
  onTestFinished(() => session.close())
  return session
}

test("a session that follows another tool returns that tool's token, and the next one as soon as the tool saves it", async () => {
  const tool = new Tool()
  const first = tool.save()
  const session = await following(tool)
  const events: SessionEvent[] = []
  session.subscribe((event) => events.push(event))
  expect(await session.getToken()).toMatchObject({ accessToken: first, source: "cache" })

  const next = session.getToken({ rejected: first })
  const second = tool.save()

  expect(await next).toMatchObject({ accessToken: second, generation: 2, source: "adopted" })
  expect(events.map(({ type }) => type)).toEqual(["token"])
  expect(inspect([events, session], { depth: 12, showHidden: true })).not.toContain("its own")
})

test("a session that follows another tool waits if the token has expired, and its status names the tool", async () => {
  const tool = new Tool()
  tool.save(-1_000)
  const session = await following(tool)

  const refused = session.getToken({ timeoutMs: 50 })

  await expect(refused).rejects.toMatchObject({ code: "TIMEOUT" })
  expect(session.status()).toMatchObject({ stage: "connecting", cause: "tool_away" })
  const token = session.getToken()
  tool.save()
  expect((await token).generation).toBe(2)
  expect(session.status()).toMatchObject({ stage: "ready", cause: null })
})

test("a session that follows another tool asks for a login in that tool, and notices the login", async () => {
  const tool = new Tool()
  const session = await following(tool)
  const refusal = { code: "LOGIN_REQUIRED", hint: "Log in with that tool." }
  await expect(session.getToken()).rejects.toMatchObject(refusal)

  tool.save()
  expect(await session.getToken()).toMatchObject({ epoch: 1, generation: 1 })
  rmSync(tool.path)

  await vi.waitFor(() => expect(session.status().cause).toBe("no_credentials"))
  tool.save()
  expect(await session.getToken()).toMatchObject({ epoch: 2, generation: 1 })
})

test("a session that follows another tool says why it has no token", async () => {
  const tool = new Tool()
  tool.save()
  const elsewhere = await following(tool, "")
  writeFileSync(tool.path, "no JSON")
  const unreadable = await following(tool, "")

  expect(elsewhere.status()).toMatchObject({ stage: "relogin", cause: "tool_token_elsewhere" })
  expect(unreadable.status()).toMatchObject({ stage: "relogin", cause: "tool_unreadable" })
  await expect(unreadable.getToken()).rejects.toMatchObject({
    hint: "Check the permissions of that file.",
  })
})

test("a session that follows another tool can read a file that begins with a byte order mark", async () => {
  const tool = new Tool()
  writeFileSync(tool.path, '\ufeff{"access_token":"at","expires_at":1893456000}')

  const token = await (await following(tool, "")).getToken()

  expect(token).toMatchObject({ accessToken: "at", expiresAt: 1_893_456_000_000 })
})

test("a change of account in the followed tool counts as a new login", async () => {
  const tool = new Tool()
  tool.save()
  const session = await following(tool)
  const first = await session.getToken()

  const next = session.getToken({ rejected: first.accessToken })
  tool.save(600_000, "bob")

  expect(await next).toMatchObject({ epoch: 2, generation: 1 })
})

test("a followed file that cannot be read does not cost the present token, and is never written to", async () => {
  const tool = new Tool()
  const first = tool.save()
  const session = await following(tool)
  const ask = (): Promise<unknown> =>
    session.getToken({ mode: "force", timeoutMs: 100 }).catch(() => {})

  for (const text of ['{"tokens": {"acce', "x".repeat(1_048_577)]) {
    writeFileSync(tool.path, text)
    const before = statSync(tool.path)
    await ask()
    expect(session.peekToken().accessToken).toBe(first)
    const { ctimeMs, ino, mtimeMs } = statSync(tool.path)
    expect({ ctimeMs, ino, mtimeMs }).toEqual({
      ctimeMs: before.ctimeMs,
      ino: before.ino,
      mtimeMs: before.mtimeMs,
    })
  }
  expect(readdirSync(join(tool.path, ".."))).toEqual(["auth.json"])
})

test.skipIf(process.platform === "win32")(
  "a named pipe in place of the followed file does not block the session",
  async () => {
    const tool = new Tool()
    execFileSync("mkfifo", [tool.path])

    const session = await following(tool)

    await expect(session.getToken()).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
  },
)

test("a followed file in another format is read by the application's function, and its error is never shown", async () => {
  const tool = new Tool()
  writeFileSync(tool.path, "oauth_token: gho_1\n")
  const read = (text: string): unknown => {
    const [, token] = /^oauth_token: (\S+)$/m.exec(text) ?? []
    if (token === undefined) throw new Error(text)
    return { token }
  }

  const session = await following(tool, read)

  expect((await session.getToken()).accessToken).toBe("gho_1")
  writeFileSync(tool.path, "secret")
  await expect(session.getToken({ mode: "force", timeoutMs: 100 })).rejects.toThrow(
    /^no valid token/,
  )
})

test.each([
  [{ path: "auth.json" }, "follow.path"],
  [{ path: "/a", read: "tokens" }, "follow.read"],
  [{ path: "/a", poll: 1 }, "follow.poll"],
])(
  "the follow option %j is rejected, and the error names the wrong field",
  async (follow, named) => {
    const opened = openSession({ follow: follow as FollowedTool })

    await expect(opened).rejects.toMatchObject({
      code: "INVALID_OPTIONS",
      message: expect.stringContaining(named) as string,
    })
  },
)

test("a session that follows a tool takes `failFast`, and has no cluster to catch up with", async () => {
  const session = await openSession({ follow: { path: new Tool().path }, failFast: true })
  onTestFinished(() => session.close())

  await expect(session.catchUp()).rejects.toMatchObject({ code: "USAGE" })
})
