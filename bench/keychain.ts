/** Runs gnome-keyring on a bus of its own, so that a measurement never uses the user's keychain. */

import { execFileSync, spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

export const hasKeychain = (): boolean =>
  spawnSync("gnome-keyring-daemon", ["--version"]).status === 0

const HAS_OWNER = [
  "--session",
  "--print-reply",
  "--dest=org.freedesktop.DBus",
  "/org/freedesktop/DBus",
  "org.freedesktop.DBus.NameHasOwner",
  "string:org.freedesktop.secrets",
]

/** Calls `work` with the variables of a desktop session whose keychain is in `home`. */
export async function withKeychain<T>(
  home: string,
  work: (variables: NodeJS.ProcessEnv) => Promise<T>,
): Promise<T> {
  const address = `unix:path=${join(home, "bus")}`
  const variables = { HOME: home, XDG_RUNTIME_DIR: home, DBUS_SESSION_BUS_ADDRESS: address }
  const env = { ...variables, PATH: process.env["PATH"] }
  const options = ["--session", "--nofork", "--print-address", `--address=${address}`]
  const bus = spawn("dbus-daemon", options, { env, stdio: ["ignore", "pipe", "ignore"] })
  await once(bus.stdout, "data")
  const unlocked = ["--foreground", "--unlock", "--components=secrets"]
  const daemon = spawn("gnome-keyring-daemon", unlocked, {
    env,
    stdio: ["pipe", "ignore", "ignore"],
  })
  try {
    daemon.stdin.end("password")
    while (!execFileSync("dbus-send", HAS_OWNER, { env }).includes("boolean true")) {
      if (daemon.exitCode !== null) throw new Error("the keychain didn't start")
      await pause(20)
    }
    return await work(variables)
  } finally {
    daemon.kill()
    bus.kill()
  }
}
