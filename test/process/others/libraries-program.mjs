// An application that first sets up a library which patches Node's HTTP clients, and then uses
// quorate. `node libraries-program.mjs SETTINGS STEP...` prints each step's result as JSON.

import { writeFileSync } from "node:fs"
import http from "node:http"
import https from "node:https"
import { createRequire, syncBuiltinESMExports } from "node:module"
import net from "node:net"
import { join } from "node:path"
import tls from "node:tls"

const [, , settings, ...steps] = process.argv
const { application, bucket, folder, hasWorker, library, ownProxy, provider } = JSON.parse(settings)
const none = () => {}

/** Mocks another server, and lets all other requests pass. */
async function nock(name) {
  const { default: mock } = await import(name)
  mock("https://mocked.example").get("/").reply(200)
}

async function msw(name) {
  const { setupServer } = await import(name)
  setupServer().listen({ onUnhandledRequest: "bypass", onUnhandledFrame: "bypass" })
}

async function globalAgent(name) {
  process.env.GLOBAL_AGENT_HTTP_PROXY = ownProxy
  const { bootstrap } = await import(name)
  bootstrap()
}

/** Applies the patches of VS Code's extension host. */
async function editor(patchesTls) {
  const { default: agent } = await import("@vscode/proxy-agent")
  const parameters = {
    resolveProxy: async () => "DIRECT",
    getProxyURL: () => ownProxy,
    getProxySupport: () => "override",
    getNoProxyConfig: () => [],
    isAdditionalFetchSupportEnabled: () => true,
    isUseHostProxyEnabled: () => true,
    addCertificatesV1: () => !patchesTls,
    addCertificatesV2: () => patchesTls,
    loadSystemCertificatesFromNode: () => true,
    loadAdditionalCertificates: async () => tls.getCACertificates(),
    log: { trace: none, debug: none, info: none, warn: none, error: none },
    getLogLevel: () => agent.LogLevel.Off,
    proxyResolveTelemetry: none,
    env: {},
  }
  const { resolveProxyWithRequest } = agent.createProxyResolver(parameters)
  for (const one of [http, https])
    Object.assign(one, agent.createHttpPatch(parameters, one, resolveProxyWithRequest))
  Object.assign(net, agent.createNetPatch(parameters, net))
  Object.assign(tls, agent.createTlsPatch(parameters, tls))
}

const LIBRARIES = {
  "nock 14": () => nock("nock"),
  "nock 15": () => nock("nock-15"),
  "msw 2": () => msw("msw/node"),
  "msw 3": () => msw("msw-3/node"),
  "global-agent 3": () => globalAgent("global-agent"),
  "global-agent 4": () => globalAgent("global-agent-4"),
  async "https-proxy-agent"() {
    const { HttpsProxyAgent } = await import("https-proxy-agent")
    https.globalAgent = new HttpsProxyAgent(ownProxy)
  },
  "VS Code": () => editor(false),
  "VS Code with its patches of TLS": () => editor(true),
}

await LIBRARIES[library]()
syncBuiltinESMExports()
// An application of the Mac App Store has no refresh worker.
if (!hasWorker) process.mas = true

const require = createRequire(join(application, "index.js"))
const session = await require("quorate").openSession({
  profile: join(folder, "profile"),
  key: "file",
  provider,
  cluster: { listen: ["/ip4/127.0.0.1/tcp/0"], mdns: false },
})

/** Plays the browser, on a socket that no library has patched. */
function openBrowser(url) {
  const asked = new URL(url).searchParams
  const { pathname, port } = new URL(asked.get("redirect_uri"))
  const path = `${pathname}?code=secret-code&state=${asked.get("state")}`
  const socket = new net.Socket().connect(Number(port), "127.0.0.1").on("error", none).resume()
  socket.write(`GET ${path} HTTP/1.1\r\nhost: 127.0.0.1:${port}\r\nconnection: close\r\n\r\n`)
}

const STEPS = {
  login: () => session.login({ way: "browser", openBrowser }).then(() => "done"),
  async refresh() {
    const { generation } = await session.getToken({ mode: "force" })
    return { generation, isInline: session.status().courier === "inline" }
  },
  bucket: () => session.setWitnessStorage(bucket).then(() => "done"),
  revocation: async () => (await session.logout({ revoke: true })).revoked,
  async file() {
    const path = join(folder, "tokens.json")
    writeFileSync(path, JSON.stringify({ access_token: "old", refresh_token: "secret-of-file" }))
    await require("quorate/file").refreshFile(path, { ...provider, force: true, sender: false })
    return "done"
  },
}

const results = {}
for (const step of steps) results[step] = await STEPS[step]().catch((error) => String(error))
await session.close()
// The editor's patches have a timer that never ends.
process.stdout.write(JSON.stringify(results), () => process.exit())
