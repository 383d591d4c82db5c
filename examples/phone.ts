/**
 * A desktop and a phone use one login. The phone is no cluster member: it scans the QR code of each
 * gateway, and runs `quorate/browser`. Here it runs in this process, and reads the codes as text.
 */

import { type ChildProcess, execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { promisify } from "node:util"

import { joinCluster, openSession } from "quorate"
import { type GatewayAddress, openSession as openOnPhone } from "quorate/browser"

import { show } from "./lab.ts"

const COMMAND = join(import.meta.dirname, "../node_modules/.bin/quorate")

/** Starts a gateway, and returns the text of its QR code. A real one has an `https:` URL. */
async function pair(profile: string, gateways: ChildProcess[]): Promise<GatewayAddress> {
  const common = ["--json", "--profile", profile, "gateway"]
  const gateway = spawn(COMMAND, [...common, "--listen", "127.0.0.1:0"], {
    stdio: ["ignore", "pipe", "inherit"],
  })
  gateways.push(gateway)
  const [line] = (await once(createInterface(gateway.stdout), "line")) as [string]
  const { url } = JSON.parse(line) as { readonly url: string }
  const { stdout } = await promisify(execFile)(COMMAND, [
    ...common,
    "secret",
    "phone",
    "--pair",
    url,
  ])
  return JSON.parse(stdout) as GatewayAddress
}

async function kill(gateway: ChildProcess | undefined): Promise<void> {
  if (gateway?.kill("SIGKILL") === true) await once(gateway, "exit")
}

await show(async ({ claim, login, open, profile, server }) => {
  const desktop = await open()
  await login(desktop)
  const other = { profile: join(profile, "laptop"), key: "file" } as const
  await joinCluster({ ...other, ticket: (await desktop.invite()).ticket, listen: ["127.0.0.1:0"] })
  const laptop = await openSession(other)
  const gateways: ChildProcess[] = []
  try {
    const codes = [await pair(profile, gateways), await pair(other.profile, gateways)]
    const phone = openOnPhone(codes, { origins: [server.issuer] })
    const { status } = await phone.fetch(server.userinfoEndpoint)
    claim("the phone calls the API with the desktop's login", status === 200)

    const heard = new Promise<string | undefined>((resolve) =>
      phone.subscribe((event) => event.type === "token" && resolve(event.token?.accessToken)),
    )
    const { accessToken } = await desktop.getToken({ mode: "force" })
    claim("the desktop refreshes, and the phone is told", (await heard) === accessToken)

    await kill(gateways.shift())
    const next = await phone.getToken({ rejected: accessToken })
    const isOneRefresh = next.accessToken !== accessToken && server.counters().refreshes === 2
    claim("the desktop's gateway is killed, and the laptop's gets the next token", isOneRefresh)
    phone.close()
  } finally {
    await Promise.all(gateways.map(kill))
    await laptop.close()
  }
})
