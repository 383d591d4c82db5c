// @module-tag full

// `refreshFile` on the oldest Node, Bun and Deno that the manual names, and on the versions of Deno
// around its change of `node:http`. The runtimes come from the npm registry.

import { execFile } from "node:child_process"
import { once } from "node:events"
import { globSync, readFileSync, writeFileSync } from "node:fs"
import { createServer, type Server } from "node:http"
import { createServer as createTlsServer } from "node:https"
import { type AddressInfo, connect } from "node:net"
import { join } from "node:path"
import { promisify } from "node:util"
import { gzipSync } from "node:zlib"

import { expect, onTestFinished, test } from "vitest"

import { BEHIND_PROXY, selfSigned } from "../../packages/gateway/test/certificate.ts"
import { builtModules } from "../../scripts/token-file.ts"
import { EMBEDDED_NODE } from "../../src/io/machine/node-version.ts"
import { directory } from "../session/profiles.ts"
import { installed } from "./registry.ts"

const README = readFileSync(
  join(import.meta.dirname, "../../packages/refresh-once/README.md"),
  "utf8",
)
const [, bun, deno] = /Bun ([\d.]+) and Deno ([\d.]+)/.exec(README) ?? []
const PROGRAM = `
  import process from "node:process"
  import { refreshFile } from "./file.js"
  const options = JSON.parse(process.argv[2])
  console.log((await refreshFile("tokens.json", options)).access_token)
  const own = { ...options, sender: false, rejected: "at-1" }
  console.log((await refreshFile("tokens.json", own)).access_token)`

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

test.for([
  `node@${EMBEDDED_NODE}.0`,
  `bun@${bun}.0`,
  `deno@${deno}.0`,
  "deno@2.5.6",
  "deno@2.7.13",
])(
  "%s refreshes a file through the proxy in its options, with and without the sender",
  async (runtime, { skip }) => {
    const [home, cwd] = [directory(), directory()]
    skip(!installed(home, runtime), "the npm registry is not reached")
    const [executable = ""] = globSync(
      join(home, "node_modules/{node/bin/node,@oven/bun-*/bin/bun,@deno/*/deno}"),
    )
    const certificate = selfSigned()
    let issued = 0
    const nextTokens = (): string =>
      JSON.stringify({ access_token: `at-${(issued += 1)}`, refresh_token: `rt-${issued}` })
    const port = await portOf(
      createTlsServer(certificate, (_, response) =>
        response.writeHead(200, { "content-encoding": "gzip" }).end(gzipSync(nextTokens())),
      ),
    )
    const proxy = createServer().on("connect", (_, socket) => {
      const way = connect(port, "127.0.0.1", () => socket.write("HTTP/1.1 200 OK\r\n\r\n"))
      way.pipe(socket).pipe(way)
      for (const end of [way, socket]) end.on("error", () => {})
    })
    const files = {
      ...(await builtModules("file")),
      "package.json": '{ "type": "module" }',
      "tool.js": PROGRAM,
      "authority.pem": certificate.cert,
      "tokens.json": JSON.stringify({
        access_token: "at-0",
        refresh_token: "rt-0",
        expires_at: 1e9,
      }),
    }
    for (const [name, text] of Object.entries(files))
      writeFileSync(join(cwd, name), text, { mode: 0o600 })
    const tokenEndpoint = `https://${BEHIND_PROXY}/token`
    const options = {
      tokenEndpoint,
      clientId: "app",
      proxy: `http://127.0.0.1:${await portOf(proxy)}`,
    }
    const authority = join(cwd, "authority.pem")
    const trust = { DENO_CERT: authority, NODE_EXTRA_CA_CERTS: authority }
    const env = {
      ...trust,
      HOME: home,
      PATH: process.env["PATH"],
      DENO_NO_UPDATE_CHECK: "1",
      DO_NOT_TRACK: "1",
    }
    const words = [
      ...(runtime.startsWith("deno") ? ["run", "-A"] : []),
      "tool.js",
      JSON.stringify(options),
    ]

    const { stdout } = await promisify(execFile)(executable, words, { cwd, env })

    expect(stdout).toBe("at-1\nat-2\n")
  },
)
