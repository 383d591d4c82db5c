/**
 * Measures what `quorate/fetch` adds to the requests of a program. Each refresh is that of a new
 * process, because a command-line tool seldom refreshes twice. The processes take turns with others
 * that use the plain `fetch`.
 */

import { execFile } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"

import { startAuthorizationServer } from "../cluster/authorization-server/start.ts"
import { builtModules } from "../scripts/token-file.ts"
import { head, type Line, medianOf, print, row, short } from "./table.ts"

/** The times of one process, in ms. */
interface Times {
  readonly refresh: number
  readonly call: number
}

/**
 * A program whose access token has just been rejected. So it has used its `fetch` before it
 * refreshes. Then it calls the API some more times, and prints the median.
 */
const PROGRAM = `
  const [library, folder, url, api, token, client] = process.argv.slice(1)
  const { refreshOnce } = await import(library)
  const send = folder === "" ? fetch : refreshOnce(undefined, { folder })
  const timed = async (...request) => {
    const startedAt = performance.now()
    const response = await send(...request)
    await response.text()
    if (!response.ok) throw new Error("refused: " + response.status)
    return performance.now() - startedAt
  }
  await timed(api)
  const form = { grant_type: "refresh_token", refresh_token: token, client_id: client }
  const refresh = await timed(url, { method: "POST", body: new URLSearchParams(form) })
  const calls = []
  for (let call = 0; call < 99; call += 1) calls.push(await timed(api))
  console.log(JSON.stringify({ refresh, call: calls.sort((a, b) => a - b)[49] }))
`

export async function refreshesOnce(rounds: number): Promise<readonly Line[]> {
  print(`A refresh through \`refreshOnce\`, and a plain one: ${rounds} processes each, in turn`)
  const server = await startAuthorizationServer()
  const directory = mkdtempSync(join(tmpdir(), "quorate-bench-"))
  for (const [name, text] of Object.entries(await builtModules("fetch")))
    writeFileSync(join(directory, name), text)
  writeFileSync(join(directory, "package.json"), '{"type":"module"}')
  const metadata = `${server.issuer}/.well-known/openid-configuration`
  const run = async (folder: string, token: string): Promise<Times> => {
    const given = [server.tokenEndpoint, metadata, token, server.clientId]
    const program = ["--input-type=module", "-e", PROGRAM, join(directory, "fetch.js"), folder]
    const { stdout } = await promisify(execFile)(process.execPath, [...program, ...given])
    return JSON.parse(stdout) as Times
  }
  const times: Record<"plain" | "once" | "kept", Times[]> = { plain: [], once: [], kept: [] }
  try {
    // The first round only warms up, and is not counted.
    for (let round = 0; round <= rounds; round += 1) {
      const [alone, shared] = [await server.mint(), await server.mint()]
      const folder = join(directory, "answers")
      const plain = await run("", alone.refresh_token)
      const once = await run(folder, shared.refresh_token)
      const kept = await run(folder, shared.refresh_token)
      if (round === 0) continue
      times.plain.push(plain)
      times.once.push(once)
      times.kept.push(kept)
    }
    const { posts, tokensSentTwice } = server.counters()
    if (posts !== 2 * (rounds + 1) || tokensSentTwice > 0) throw new Error("a refresh came twice")
  } finally {
    await server.close()
    rmSync(directory, { recursive: true, force: true })
  }
  const of = (kind: keyof typeof times, what: keyof Times): readonly number[] =>
    times[kind].map((one) => one[what])
  head()
  row("a plain refresh", of("plain", "refresh"))
  row("a refresh through refreshOnce", of("once", "refresh"))
  row("an answer that another process has got", of("kept", "refresh"))
  row("a plain call of an API", of("plain", "call"))
  row("a call of an API through refreshOnce", of("once", "call"))
  const ms = (kind: keyof typeof times, what: keyof Times): string =>
    `${short(medianOf(of(kind, what)))} ms`
  const line = (measured: string, kind: keyof typeof times, what: keyof Times): Line => ({
    measured,
    result: ms(kind, what),
    beside: { "Plain `fetch`": ms("plain", what) },
  })
  return [
    line("A refresh", "once", "refresh"),
    line("A refresh that another process has already made", "kept", "refresh"),
    line("Any other request", "once", "call"),
  ]
}
