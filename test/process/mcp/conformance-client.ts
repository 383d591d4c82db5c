/**
 * A client for the MCP project's own conformance suite. The suite starts it with the address of one
 * of its servers. The client starts `quorate mcp`, lists the tools and calls the first one. Its
 * user agrees to everything.
 */

import { spawn } from "node:child_process"
import { mkdtempSync, writeFileSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { programOf } from "../../../cluster/programs.ts"
import { freePort } from "../../../cluster/free-port.ts"

interface Answer {
  readonly id?: number
  readonly error?: { readonly message: string }
  readonly result?: { readonly tools?: readonly { readonly name: string }[] }
}

/** This can be any address, because the suite's servers only compare it. */
const CLIENT = "https://conformance-test.local/client-metadata.json"

const url = process.argv.at(-1) ?? ""
const home = mkdtempSync(join(tmpdir(), "quorate-conformance-"))
const browser = join(home, "browser")
const visit = "fetch(process.argv.at(-1)).catch(() => {})"
writeFileSync(browser, `#!/bin/sh\nexec "${process.execPath}" --eval '${visit}' "$1"\n`, {
  mode: 0o700,
})

/** What the scenario says about a client that is already registered. */
const known = JSON.parse(process.env["MCP_CONFORMANCE_CONTEXT"] ?? "{}") as {
  readonly client_id?: string
  readonly client_secret?: string
}
const client =
  known.client_id === undefined
    ? ["--client-metadata-url", CLIENT]
    : ["--static-oauth-client-info", JSON.stringify(known)]

// A registered client has only one port for the browser's response, so that port must be free.
const port = String(await freePort())
const command = [
  programOf("packages/cli/src/entry.ts"),
  "mcp",
  url,
  port,
  "--key",
  "file",
  ...client,
]
const child = spawn(process.execPath, command, {
  env: { HOME: home, PATH: process.env["PATH"], DISPLAY: ":0", BROWSER: browser },
  stdio: ["pipe", "pipe", "inherit"],
})
const ended = new Promise((resolve) => child.once("close", resolve))

const waiting = new Map<number, (answer: Answer) => void>()
let rest = ""
child.stdout.setEncoding("utf8").on("data", (text: string) => {
  const lines = (rest + text).split("\n")
  rest = lines.pop() ?? ""
  for (const answer of lines.map((line) => JSON.parse(line) as Answer))
    waiting.get(answer.id ?? -1)?.(answer)
})

let count = 0
async function ask(method: string, params: object = {}): Promise<Answer> {
  const id = (count += 1)
  const answer = new Promise<Answer>((resolve) => waiting.set(id, resolve))
  child.stdin.write(`${JSON.stringify({ jsonrpc: "2.0", id, method, params })}\n`)
  return answer
}

const clientInfo = { name: "conformance", version: "1" }
const begun = await ask("initialize", {
  protocolVersion: "2025-11-25",
  capabilities: {},
  clientInfo,
})
child.stdin.write('{"jsonrpc":"2.0","method":"notifications/initialized"}\n')
const listed = begun.error === undefined ? await ask("tools/list") : begun
const name = listed.result?.tools?.[0]?.name
if (name !== undefined) await ask("tools/call", { name, arguments: { a: 1, b: 2 } })
child.stdin.end()
await ended
await rm(home, { recursive: true, force: true, maxRetries: 10 })
process.exitCode = listed.error === undefined ? 0 : 1
