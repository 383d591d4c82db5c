/**
 * `npm run desktop`: starts the test authorization server, three windows of the application, and a
 * panel that crashes, closes and reopens them. Closing the panel ends the demo and deletes its
 * files.
 */

import { mkdtempSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { startAuthorizationServer } from "quorate/testing/authorization-server"

import { createWindow } from "../toolkit.ts"
import { Device } from "./device.ts"
import { areAllNew, type Hint, hintFor } from "./guide.ts"
import { prepare } from "./prepare.ts"

interface Panel {
  hint: Hint
  fresh: boolean
  devices: readonly Pick<Device, "life" | "name">[]
  counters: { refreshes: number; reused: number; revoked: number }
  order: (order: "open" | "close" | "crash", index: number) => void
  setup: () => void
}

const NAMES = ["Laptop", "Desktop", "Studio"]
/** In logical pixels. The windows stand below the panel, with room for title bars. */
const LAYOUT = { left: 40, top: 40, step: 396, below: 192 }

const USAGE = `usage: npm run desktop

Opens three windows that share a login, and a panel that crashes, closes and reopens them.`

if (process.argv.includes("--help")) {
  process.stdout.write(`${USAGE}\n`)
  process.exit(0)
}
const problem = prepare()
if (problem !== null) {
  process.stderr.write(`${problem}\n\`npm start\` shows the same failover in the terminal.\n`)
  process.exit(1)
}
const panel = createWindow<Panel>("panel.slint")

// Tokens are short-lived and responses are slow, so that you can watch the refreshes.
const server = await startAuthorizationServer({
  accessTokenTtlSeconds: 20,
  delayAfterCommitMs: 2_000,
  onCommit: () => setImmediate(draw),
  onReject: () => setImmediate(draw),
})
const folder = mkdtempSync(join(tmpdir(), "quorate-desktop-"))
// quorate keeps a few notes outside of the profile. Those of the demo are deleted together with it.
process.env["XDG_STATE_HOME"] = folder
const devices = NAMES.map(
  (name, index) =>
    new Device({
      name,
      profile: join(folder, name),
      provider: { issuer: server.issuer, clientId: server.clientId },
      api: server.userinfoEndpoint,
      position: { x: LAYOUT.left + index * LAYOUT.step, y: LAYOUT.below },
    }),
)

panel.order = (order, index) => void devices[index]?.[order]()
panel.setup = () => void setUp(devices)
panel.window.logicalPosition = { x: LAYOUT.left, y: LAYOUT.top }
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => panel.window.hide())
for (const device of devices) device.on("change", draw).open()
process.stdout.write("To end the demo, close the window “quorate demo” or press Ctrl+C.\n")
try {
  await panel.run()
} finally {
  await Promise.all(devices.map((device) => device.close()))
  await server.close()
  await rm(folder, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 })
}
const { familiesRevoked, refreshes, tokensSentTwice } = server.counters()
process.stdout.write(
  `Refreshes: ${refreshes}. Reused tokens: ${tokensSentTwice}. Revoked logins: ${familiesRevoked}.\n`,
)
process.exit()

function draw(): void {
  const { familiesRevoked, refreshes, tokensSentTwice } = server.counters()
  panel.counters = { refreshes, reused: tokensSentTwice, revoked: familiesRevoked }
  panel.devices = devices.map(({ life, name }) => ({ life, name }))
  panel.hint = hintFor(devices)
  panel.fresh = areAllNew(devices)
}

/** Presses the buttons that log in on the first device and add the others. */
async function setUp([first, ...others]: readonly Device[]): Promise<void> {
  if (first === undefined) return
  if ((await first.run("login"))?.status?.stage !== "ready") return
  for (const other of others) {
    const ended = first.run("invite")
    const invited = await Promise.race([ended, first.until(({ code }) => code !== null)])
    if (!invited?.code) return
    await Promise.all([other.run("join", invited.code), ended])
  }
}
