/**
 * A small desktop application whose window is the terminal. The user runs it on several devices,
 * logs in on the first one, and adds the others with a ticket. Then all of them share the login.
 */

import { homedir, hostname } from "node:os"
import { createInterface } from "node:readline"

import {
  type ClusterStatus,
  describeError,
  describeStage,
  joinCluster,
  openSession,
  type Session,
} from "quorate"

// A real application has these values built in. This example runs three devices on one machine,
// against a test server.
const {
  API = "",
  HOST = "0.0.0.0",
  ISSUER = "",
  NAME = hostname(),
  PROFILE = `${process.env["SNAP_USER_COMMON"] ?? homedir()}/.three-devices`,
} = process.env
const device = { profile: PROFILE, name: NAME, key: "file" } as const
const listen = [`${HOST}:0`]

let session: Session | null = null
let shown: readonly string[] = []
const show = (text: string): void => void process.stdout.write(`${text}\n`)

/** Once logged in or joined, this is all that the application does at each start. */
async function open(): Promise<Session> {
  if (session !== null) return session
  const provider = { issuer: ISSUER, clientId: "quorate-public" }
  session = await openSession({
    ...device,
    provider,
    origins: [new URL(API).origin],
    cluster: { listen },
  })
  session.subscribe((event) => {
    if (event.type === "status") showStatus(event.status)
    if (event.type !== "token" || event.token === null) return
    const { generation, source } = event.token
    show(`${source === "refresh" ? "refreshed to" : "received"} generation ${generation}`)
  })
  return session
}

/** What the buttons of the window do. */
const buttons: Record<string, (text: string) => Promise<void>> = {
  async open() {
    await open()
  },
  async login() {
    await (await open()).login({ openBrowser: (url) => show(`opens ${url}`) })
  },
  /** Creates a second grant that only this device holds. It is used while there is no quorum. */
  async standby() {
    await (await open()).login({ standby: true, openBrowser: (url) => show(`opens ${url}`) })
  },
  async invite() {
    const { ticket } = await (await open()).invite()
    show(`ticket ${ticket}`)
  },
  async join(ticket) {
    await joinCluster({ ...device, listen, ticket })
    await open()
  },
  async quit() {
    clearInterval(work)
    await session?.close()
    process.exit()
  },
}

/** Prints the parts of the status bar that have changed. */
function showStatus(status: ClusterStatus): void {
  const { button, silent, title, warning } = describeStage(status)
  const parts = [
    faultTolerance(status),
    loginInUse(status),
    silent ? "" : title,
    button === "standby-login" ? `offers the button "standby": ${warning}` : "",
  ]
  for (const part of parts) if (part !== "" && !shown.includes(part)) show(part)
  shown = parts
}

function loginInUse({ fallbackRefreshes = 0, standby }: ClusterStatus): string {
  if (standby === "active") return `uses its standby login, local refreshes: ${fallbackRefreshes}`
  return standby === "ready" ? "uses the shared login" : ""
}

/** Says whether the cluster keeps its quorum if one device is lost without warning. */
function faultTolerance({ irreplaceable, members }: ClusterStatus): string {
  if (irreplaceable === undefined || members.length < 2) return ""
  const names = members.filter(({ id }) => irreplaceable.includes(id)).map(({ name }) => name)
  return names.length === 0
    ? "tolerates the loss of any one device"
    : `depends on ${names.join(" and ")}`
}

/** The application uses its token all the time. It doesn't know which device refreshes it. */
const work = setInterval(() => {
  if (session === null) return
  showStatus(session.status())
  session.fetch(API).then(
    (response) => response.body?.cancel(),
    // The status bar already says why there is no token.
    () => {},
  )
}, 1_000)

for await (const line of createInterface({ input: process.stdin })) {
  const [button = "", text = ""] = line.split(" ")
  await buttons[button]?.(text).catch((error: unknown) => show(describeError(error).title))
}
await buttons["quit"]?.("")
