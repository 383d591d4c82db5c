/**
 * A provider without OpenID Connect and discovery, which only has a token endpoint. The profile's
 * key is in a file, as on machines without a keychain. The endpoint loses an answer. It supports
 * idempotency keys, so the repeated request gets the same answer.
 */

import { once } from "node:events"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { mkdtempSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"

import { openSession } from "quorate"

let current = "refresh-1"
let lose = true
const answers = new Map<string, string>()

const endpoint = createServer((request, response) => void answer(request, response))
endpoint.listen(0, "127.0.0.1")
await once(endpoint, "listening")

/** The whole authorization server. A repeated request gets the same answer. */
async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const form = new URLSearchParams(await text(request))
  const key = String(request.headers["idempotency-key"])
  if (!answers.has(key) && form.get("refresh_token") === current) {
    current = `refresh-${answers.size + 2}`
    const access_token = `access-${answers.size + 2}`
    const body = { access_token, token_type: "bearer", expires_in: 3_600, refresh_token: current }
    answers.set(key, JSON.stringify(body))
  }
  if (lose) {
    lose = false
    request.socket.destroy()
    return
  }
  const known = answers.get(key)
  response.writeHead(known === undefined ? 400 : 200, { "content-type": "application/json" })
  response.end(known ?? '{"error":"invalid_grant"}')
}

const profile = mkdtempSync(join(tmpdir(), "quorate-example-"))
const { port } = endpoint.address() as AddressInfo
const session = await openSession({
  profile,
  provider: {
    tokenEndpoint: `http://127.0.0.1:${port}/oauth/token`,
    clientId: "example",
    replayPolicy: "idempotent",
  },
  key: "file",
})
await session.ensureLogin({
  tokens: {
    access_token: "access-1",
    refresh_token: current,
    expires_in: 3_600,
    token_type: "bearer",
  },
})
const { accessToken } = await session.getToken({ rejected: "access-1" })
const isSo = accessToken === "access-2" && answers.size === 1
process.stdout.write(`${isSo ? "✓" : "✗"} the first answer was lost, the token is ${accessToken}\n`)
process.exitCode = isSo ? 0 : 1

await session.close()
endpoint.close()
// The refresh worker runs for a moment longer than its session, and may still write here.
await rm(profile, { recursive: true, force: true, maxRetries: 10 })
