import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"

import { expect, onTestFinished, test } from "vitest"

import { lab } from "./quorate.ts"

/**
 * A token endpoint that accepts the first refresh and does not answer it, but leaves the connection
 * open. Later requests get a new pair within the window, and are refused after it. With
 * `answersLate`, the first request is answered after the second one.
 */
async function serverWithLostAnswer(windowMs: number, answersLate: boolean) {
  const posts: { readonly token: string; readonly afterMs: number }[] = []
  let first: { readonly response: ServerResponse; readonly atMs: number } | null = null
  const grant = (response: ServerResponse, token: string): void => {
    const lifetime = { token_type: "Bearer", expires_in: 300 }
    response.writeHead(200, { "content-type": "application/json" })
    response.end(JSON.stringify({ access_token: `a-${token}`, refresh_token: token, ...lifetime }))
  }
  const server = createServer((request, response) => {
    let body = ""
    request.on("data", (chunk: Buffer) => (body += chunk.toString()))
    request.on("end", () => {
      const atMs = performance.now()
      const afterMs = first === null ? 0 : atMs - first.atMs
      posts.push({ token: new URLSearchParams(body).get("refresh_token") ?? "", afterMs })
      if (first === null) first = { response, atMs }
      else if (afterMs > windowMs) response.writeHead(400).end('{"error":"invalid_grant"}')
      else {
        grant(response, `r${posts.length}`)
        const { response: late } = first
        // The late response has a newer date, as if the server had created this pair last.
        if (answersLate && posts.length === 2) setTimeout(() => grant(late, "late"), 1_500)
      }
    })
  })
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  return { posts, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/token` }
}

test.each([false, true])(
  "a refresh without a response is repeated within the grace window; the first one is answered late: %s",
  { tags: "full" },
  async (answersLate) => {
    const server = await serverWithLostAnswer(20_000, answersLate)
    const one = await lab()
    one.hasOwnProcesses = true
    const provider = ["--token-endpoint", server.url, "--client-id", "app"]
    await one.run("init", ...provider, "--replay-policy", "grace:20")
    const login = { access_token: "a0", refresh_token: "r0", token_type: "Bearer", expires_in: 1 }
    await one.runWithInput(JSON.stringify(login), "login", "--import", "-")

    const told = await one.run("token", "--force", "--timeout", "60")

    expect(told).toMatchObject({ code: 0, stdout: "a-r2\n" })
    expect(server.posts).toEqual([
      { token: "r0", afterMs: 0 },
      { token: "r0", afterMs: expect.any(Number) },
    ])
    if (!answersLate) return
    // Apart from the refresh worker no process is running, so the refresh worker must have saved
    // the newer pair.
    await expect.poll(async () => (await one.run("token")).stdout).toBe("a-late\n")
  },
)
