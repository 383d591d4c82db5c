/**
 * Opens the frozen data in `VERSION/cases`. The release's own program wrote it, at a server like
 * the one below: its tokens are `access-N` and `refresh-N`, and they last for ten years.
 */

import { once } from "node:events"
import { chmodSync, cpSync, globSync, statSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { text } from "node:stream/consumers"

import { onTestFinished, vi } from "vitest"

import { directory } from "../session/profiles.ts"
import { RELEASED } from "./frozen-files.ts"

/** The data names this port and the next two. `freePort` gives out none of them. */
const PORT = 10_842
export const ISSUER: string = `http://127.0.0.1:${PORT}`

/**
 * Starts the server, once no other test has its port.
 *
 * @returns the refresh tokens that it has received.
 */
export async function frozenServer(): Promise<readonly string[]> {
  const received: string[] = []
  const respond = (url: string, token: string | null): object => {
    if (url !== "/token" || token === null)
      return { issuer: ISSUER, token_endpoint: `${ISSUER}/token` }
    received.push(token)
    const next = Number(token.split("-")[1]) + 1
    const tokens = { access_token: `access-${next}`, refresh_token: `refresh-${next}` }
    return { ...tokens, token_type: "Bearer", expires_in: 315_360_000 }
  }
  const server = createServer((request, response) => {
    const answer = (body: string): void => {
      const token = new URLSearchParams(body).get("refresh_token")
      response.writeHead(200, { "content-type": "application/json", connection: "close" })
      response.end(JSON.stringify(respond(request.url ?? "", token)))
    }
    text(request).then(answer, () => response.destroy())
  })
  await vi.waitFor(() => once(server.listen(PORT, "127.0.0.1"), "listening"))
  onTestFinished(async () => {
    server.closeAllConnections()
    await once(server.close(), "close")
  })
  return received
}

/** Copies a case, and makes its profiles look like the originals instead of restored backups. */
export function thawed(version: string, name: string): string {
  const folder = directory()
  cpSync(join(RELEASED, version, "cases", name), folder, { recursive: true })
  // git doesn't store the modes.
  for (const path of globSync(["**", "**/.*"], { cwd: folder }).map((one) => join(folder, one))) {
    chmodSync(path, statSync(path).isDirectory() ? 0o700 : 0o600)
    if (!path.endsWith("state.db")) continue
    using store = new DatabaseSync(path)
    store.exec("DELETE FROM blob WHERE name = 'place'")
  }
  return folder
}
