// Each library that the manual names for `refreshOnce`, in several processes that share a login.
// The server ends the login if a refresh token comes twice. @module-tag long

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { copyFileSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { removeFolder } from "../../helpers/folders.ts"

const PROGRAM = join(import.meta.dirname, "refresh-once-program.mjs")
const LIBRARIES =
  "MCP SDK 1,MCP SDK 2,AI SDK,openid-client,oauth4webapi,google-auth-library,MSAL,axios,Supabase"

/** An authorization server and an MCP server, with what each of the libraries wants to see. */
class Service {
  refreshes = 0
  isEnded = false
  delayMs = 0
  base = ""
  newest = 0
  /** The access tokens from this number on are accepted. */
  valid = 1

  async start(): Promise<void> {
    const server = createServer((request, response) => void this.#answer(request, response))
    // Busy processes may keep a connection for long before they use it again.
    server.keepAliveTimeout = 600_000
    await once(server.listen(0, "127.0.0.1"), "listening")
    onTestFinished(() => server.close().closeAllConnections())
    this.base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  tokens(): object {
    const claims = { iss: this.base, aud: "tool", sub: "ada", oid: "ada", tid: "t" }
    const nowS = Math.floor(Date.now() / 1_000)
    const user = { id: "ada", aud: "tool", app_metadata: {}, user_metadata: {}, created_at: "" }
    return {
      access_token: `access-${this.newest}`,
      refresh_token: `refresh-${this.newest}`,
      token_type: "bearer",
      expires_in: 3_600,
      expires_at: nowS + 3_600,
      id_token: `${encoded({ alg: "RS256" })}.${encoded({ ...claims, iat: nowS, exp: nowS + 3_600 })}.c2lnbmVk`,
      client_info: encoded({ uid: "ada", utid: "t" }),
      user,
    }
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url ?? "", this.base)
    let text = ""
    for await (const part of request) text += String(part)
    const say = (status: number, body: object, headers: object = {}): void =>
      void response
        .writeHead(status, { "content-type": "application/json", ...headers })
        .end(JSON.stringify(body))
    const { base } = this
    if (url.pathname.includes("oauth-protected-resource"))
      return say(200, { resource: `${base}/mcp`, authorization_servers: [base] })
    if (url.pathname.includes("/.well-known/"))
      return say(200, {
        issuer: base,
        authorization_endpoint: `${base}/authorize`,
        token_endpoint: `${base}/token`,
        response_types_supported: ["code"],
        code_challenge_methods_supported: ["S256"],
      })
    if (url.pathname === "/token") {
      const token = text.startsWith("{")
        ? (JSON.parse(text) as Record<string, string>)["refresh_token"]
        : new URLSearchParams(text).get("refresh_token")
      this.isEnded ||= token !== `refresh-${this.newest}`
      if (this.isEnded) return say(400, { error: "invalid_grant" })
      this.newest += 1
      this.refreshes += 1
      const tokens = this.tokens()
      await new Promise((resolve) => setTimeout(resolve, this.delayMs))
      return say(200, tokens)
    }
    const accepted = Number(request.headers.authorization?.replace("Bearer access-", ""))
    if (!(accepted >= this.valid)) {
      const metadata = `${base}/.well-known/oauth-protected-resource`
      return say(401, {}, { "www-authenticate": `Bearer resource_metadata="${metadata}"` })
    }
    if (request.method !== "POST") return void response.writeHead(405).end()
    const { id, params } = JSON.parse(text) as { id?: number; params: { protocolVersion: string } }
    if (id === undefined) return void response.writeHead(202).end()
    const { protocolVersion } = params
    const serverInfo = { name: "notes", version: "1" }
    say(200, { jsonrpc: "2.0", id, result: { protocolVersion, capabilities: {}, serverInfo } })
  }
}

const encoded = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url")

test.each(LIBRARIES.split(","))(
  "processes that refresh through %s share each refresh, also if one is killed or has an old token",
  async (library) => {
    const service = new Service()
    await service.start()
    const home = mkdtempSync(join(tmpdir(), "quorate-libraries-"))
    onTestFinished(() => removeFolder(home))
    const [file, old] = [join(home, "tokens.json"), join(home, "old.json")]
    writeFileSync(file, JSON.stringify({ ...service.tokens(), expires_at: 1 }))
    copyFileSync(file, old)
    const start = (store = file): { child: ChildProcess; output: Promise<string> } => {
      const child = spawn(process.execPath, [PROGRAM, library, service.base, store], {
        env: { ...process.env, HOME: home },
        stdio: ["ignore", "pipe", "inherit"],
      })
      let text = ""
      child.stdout.on("data", (data) => (text += String(data)))
      return { child, output: once(child, "close").then(() => text) }
    }

    const outputs = await Promise.all([1, 2, 3, 4].map(() => start().output))
    expect(outputs).toEqual(Array(4).fill(expect.stringMatching(/^access-[1-4]$/)))

    // The API rejects all tokens so far, and the tool's store says so.
    const saved = JSON.parse(readFileSync(file, "utf8")) as object
    writeFileSync(file, JSON.stringify({ ...saved, expires_at: 1 }))
    service.valid = service.newest + 1
    service.delayMs = 1_000
    const { refreshes } = service
    const { child, output } = start()
    await vi.waitFor(() => expect(service.refreshes).toBe(refreshes + 1), { timeout: 120_000 })
    child.kill("SIGKILL")
    await output
    service.delayMs = 0
    expect(await start().output).toBe(`access-${service.newest}`)

    expect(await start(old).output).toBe(`access-${service.newest}`)
    expect(service.isEnded).toBe(false)
  },
)
