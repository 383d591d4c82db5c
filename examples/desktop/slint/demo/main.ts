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
import { type Hint, hintFor, SETTING_UP } from "./guide.ts"
import { prepare } from "./prepare.ts"

interface Panel {
  hint: Omit<Hint, "crashes">
  devices: readonly Pick<Device, "life" | "name">[]
  counters: { refreshes: number; reused: number; revoked: number }
  order: (order: "open" | "close" | "crash", index: number) => void
  follow: () => void
  restart: () => void
}

const NAMES = ["Laptop", "Desktop", "Studio"]
/** In logical pixels. The windows stand below the panel, with room for title bars. */
const LAYOUT = { left: 40, top: 40, step: 396, below: 222 }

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
let devices: readonly Device[] = []
/** The devices that the panel is setting up. */
let inSetup: readonly Device[] | null = null
let restarting = null as Promise<void> | null

panel.order = (order, index) => void devices[index]?.[order]()
panel.restart = () => void restart()
panel.follow = () => {
  const { button, crashes } = currentHint()
  if (crashes !== undefined) devices.find(({ name }) => name === crashes)?.crash()
  else if (button !== "") void setUp()
}
panel.window.logicalPosition = { x: LAYOUT.left, y: LAYOUT.top }
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => panel.window.hide())
openNewDevices()
process.stdout.write("To end the demo, close the window “quorate demo” or press Ctrl+C.\n")
try {
  await panel.run()
} finally {
  await restarting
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
  const { button, text, title } = currentHint()
  panel.hint = { button, text, title }
}

function currentHint(): Hint {
  if (restarting !== null)
    return { title: "Starting over", text: "Each device gets an empty profile.", button: "" }
  return inSetup === devices ? SETTING_UP : hintFor(devices)
}

function openNewDevices(): void {
  const profiles = mkdtempSync(join(folder, "devices-"))
  devices = NAMES.map(
    (name, index) =>
      new Device({
        name,
        profile: join(profiles, name),
        provider: { issuer: server.issuer, clientId: server.clientId },
        api: server.userinfoEndpoint,
        position: { x: LAYOUT.left + index * LAYOUT.step, y: LAYOUT.below },
      }),
  )
  for (const device of devices) device.on("change", draw).open()
}

function restart(): Promise<void> {
  restarting ??= Promise.all(devices.map((device) => device.close())).then(() => {
    restarting = null
    return openNewDevices()
  })
  return restarting
}

/** Works whatever the user has done before, because it starts over if it has to. */
async function setUp(): Promise<void> {
  if (!devices.every((device) => device.isNew)) await restart()
  const own = (inSetup = devices)
  draw()
  await pairAll(own)
  if (inSetup === own) inSetup = null
  draw()
}

/** Presses the buttons that log in on the first device and add the others. */
async function pairAll([first, ...others]: readonly Device[]): Promise<void> {
  if (first === undefined) return
  if ((await first.run("login"))?.status?.expiresAt == null) return
  for (const other of others) {
    const ended = first.run("invite")
    const invited = await Promise.race([
      ended,
      first.until(({ invitation }) => invitation !== null),
    ])
    if (!invited?.invitation) return
    const joined = await other.run("join", invited.invitation.ticket)
    // The user has cancelled, or has crashed a device.
    if (joined?.error !== null || joined.status?.cause === "never_logged_in") return
    await ended
  }
}
