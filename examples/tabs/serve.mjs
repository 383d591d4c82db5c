// Serves the single-page application in app.mjs, beside an authorization server that revokes the
// grant if a refresh token is reused.

import { once } from "node:events"
import { readFileSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"

import { build } from "esbuild"
import { startAuthorizationServer } from "quorate/testing/authorization-server"

// Slow responses leave time to reload or close a tab during a refresh.
const server = await startAuthorizationServer({ delayAfterCommitMs: 2_000 })
const { outputFiles } = await build({
  entryPoints: [join(import.meta.dirname, "app.mjs")],
  bundle: true,
  format: "esm",
  write: false,
  define: { ISSUER: JSON.stringify(server.issuer), CLIENT_ID: JSON.stringify(server.clientId) },
})
const page = readFileSync(join(import.meta.dirname, "index.html"))

const site = createServer(({ url }, response) => {
  const send = (type, body) => response.writeHead(200, { "content-type": type }).end(body)
  if (url === "/app.js") send("text/javascript", outputFiles[0].text)
  else if (url === "/counters") send("application/json", JSON.stringify(server.counters()))
  else send("text/html; charset=utf-8", page)
})
await once(site.listen(0, "127.0.0.1"), "listening")
process.stdout.write(
  `Open http://127.0.0.1:${site.address().port}/ in several tabs. Ctrl-C stops.\n`,
)
