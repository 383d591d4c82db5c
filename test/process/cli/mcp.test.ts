import { expect, test, vi } from "vitest"

import { INITIALIZE } from "../../../packages/mcp/test/client.ts"
import { remoteServer } from "../../../packages/mcp/test/remote.ts"
import { visit } from "./person.ts"
import { Desktop } from "./desktop.ts"
import type { Running } from "./quorate.ts"

function say({ process: program }: Running, ...messages: readonly object[]): void {
  for (const message of messages) program.stdin?.write(`${JSON.stringify(message)}\n`)
}

const initialize = { jsonrpc: "2.0", id: 1, method: "initialize", params: INITIALIZE }
const call = { jsonrpc: "2.0", id: 2, method: "tools/call", params: { name: "read" } }

test(
  "if an MCP client ends its program during the login, the next start is logged in without another page",
  { tags: "long" },
  async () => {
    const remote = await remoteServer()
    const desktop = new Desktop()
    const impatient = desktop.client(remote)
    say(impatient, initialize)
    const page = await desktop.page()
    impatient.process.kill("SIGKILL")
    await impatient.ended

    await visit(page)
    const next = desktop.client(remote)
    say(next, initialize)
    await next.prints(/"id":1,"result":/)
    say(next, call)
    await next.prints(/"id":2,"result":/)
    next.process.stdin?.end()

    expect((await next.ended).code).toBe(0)
    expect(desktop.pages()).toHaveLength(1)
    expect(desktop.said.join("\n")).not.toContain(remote.calls[0])
  },
)

test(
  "`mcp login` goes on with the login that a closed MCP client has begun",
  { tags: "long" },
  async () => {
    const remote = await remoteServer()
    const desktop = new Desktop()
    const closed = desktop.client(remote)
    say(closed, initialize)
    const page = await desktop.page()
    closed.process.kill("SIGKILL")
    await closed.ended

    const login = desktop.start("login", remote.url, "--key", "file")
    await vi.waitFor(() => expect(desktop.pages()).toEqual([page, page]))
    await visit(page)

    expect((await login.ended).code).toBe(0)
    expect(desktop.pages()).toHaveLength(2)
  },
)

test(
  "killing the program of an MCP client during a refresh does not end the login",
  { tags: ["long"] },
  async () => {
    const remote = await remoteServer()
    const desktop = new Desktop()
    const first = desktop.client(remote)
    say(first, initialize)
    await visit(await desktop.page())
    await first.prints(/"id":1,"result":/)
    say(first, call)
    await first.prints(/"id":2,"result":/)

    remote.refuse(remote.calls[0] ?? "")
    remote.as.knobs.delayAfterCommitMs = Infinity
    say(first, { ...call, id: 3 })
    await vi.waitFor(() => expect(remote.as.counters().posts).toBe(1))
    first.process.kill("SIGKILL")
    await first.ended
    remote.as.knobs.delayAfterCommitMs = 0
    const next = desktop.client(remote)
    say(next, initialize)
    await next.prints(/"id":1,"result":/)

    expect(remote.as.counters()).toMatchObject({ refreshes: 1, familiesRevoked: 0 })
    expect(desktop.pages()).toHaveLength(1)
  },
)

test(
  "each `mcp` command has a separate login for a second account, and respects its own options",
  { tags: "long" },
  async () => {
    const remote = await remoteServer()
    const desktop = new Desktop()
    const own = [remote.url, "--account", "work"] as const
    const login = desktop.start("login", ...own, "--key", "nowhere")
    expect((await login.ended).code).toBe(2)

    const second = desktop.start("login", ...own, "--key", "file")
    await visit(await desktop.page())
    expect((await second.ended).code).toBe(0)
    const client = desktop.start(...own, "--enable-proxy", "--debug")
    say(client, initialize)
    await client.prints(/"id":1,"result":/)
    client.process.stdin?.end()
    await client.ended
    expect(desktop.said.join("")).toContain(
      "--enable-proxy has no effect: HTTPS_PROXY and NO_PROXY",
    )

    expect(desktop.said.join("")).toMatch(/debug the MCP server responded: method=POST status=200 /)

    const ends = async (...words: string[]): Promise<unknown> =>
      (await desktop.start(...words).ended).code
    expect(await ends("status", ...own)).toBe(0)
    expect(await ends("logout", remote.url)).toBe(3)
    expect(await ends("logout", ...own)).toBe(0)
    expect(await ends("status", ...own)).toBe(3)
    expect(desktop.pages()).toHaveLength(1)
  },
)

test(
  "a client whose resource is rejected at a refresh is told the command and the options",
  { tags: "long" },
  async () => {
    const remote = await remoteServer()
    const desktop = new Desktop()
    const client = desktop.client(remote)
    say(client, initialize)
    await visit(await desktop.page())
    await client.prints(/"id":1,"result":/)
    say(client, call)
    await client.prints(/"id":2,"result":/)

    remote.refuse(remote.calls[0] ?? "")
    remote.as.knobs.turnAway = {
      status: 400,
      error: "invalid_target",
      remaining: 99,
      retryAfter: null,
    }
    say(client, { ...call, id: 3 })

    await client.prints(/"id":3,.*run: quorate mcp login .*--disable-resource-parameter/)
    expect(desktop.pages()).toHaveLength(1)
  },
)
