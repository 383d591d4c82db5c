/** Serves a dashboard without a gateway, at a free port of the loopback address. */

import { once } from "node:events"
import { createServer, type Server } from "node:http"
import { basename } from "node:path"

import { build } from "esbuild"

import type { Dashboard } from "../packages/gateway/src/dashboard/server.ts"
import type { KnownHosts } from "../packages/gateway/src/access.ts"
import { ROOT } from "./programs.ts"

/** Allows only `localhost` and IP addresses, and no pages of other origins. */
export const LOOPBACK: KnownHosts = { hosts: new Set(), origins: new Set(), secure: false }

const TYPES = { css: "text/css", js: "text/javascript" }

/**
 * Returns the program and the style of the demonstration's page, by path. They replace those of the
 * gateway.
 */
export async function demoFiles(): Promise<ReadonlyMap<string, string>> {
  const { outputFiles } = await build({
    absWorkingDir: ROOT,
    entryPoints: ["main.ts", "page.css"].map((name) => `cluster/demo/web/page/${name}`),
    outdir: "dashboard",
    bundle: true,
    format: "esm",
    logLevel: "error",
    write: false,
  })
  return new Map(outputFiles.map(({ path, text }) => [`/dashboard/${basename(path)}`, text]))
}

/** @param files files that replace the dashboard's own. */
export async function servePage(
  dashboard: Dashboard,
  files: ReadonlyMap<string, string> = new Map(),
): Promise<Server> {
  const server = createServer((request, response) => {
    const file = files.get(request.url ?? "")
    if (file === undefined) return void dashboard.answer(request, response)
    const type = TYPES[request.url?.endsWith(".css") === true ? "css" : "js"]
    response.writeHead(200, { "content-type": `${type}; charset=utf-8` }).end(file)
  })
  server.on("upgrade", (request, socket, head) => {
    socket.on("error", () => {})
    if (dashboard.upgrade(request, socket, head) !== null) {
      socket.end("HTTP/1.1 403 Refused\r\nconnection: close\r\n\r\n")
    }
  })
  server.listen(0, "127.0.0.1")
  await once(server, "listening")
  return server
}
