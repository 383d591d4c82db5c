/**
 * A user's desktop session with a bus and gnome-keyring. It has its own home directory, which is
 * deleted after the test.
 */

import { type ChildProcess, execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { onTestFinished } from "vitest"

import { messageBus } from "./bus.ts"
import { removeFolder } from "../helpers/folders.ts"

const PASSWORD = "the person's own"

function hasEnded({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null
}

export class Desktop {
  /** The environment for programs in this session. */
  readonly environment: Readonly<Record<string, string>>
  #daemon: ChildProcess | null = null

  constructor(environment: Readonly<Record<string, string>>) {
    this.environment = environment
  }

  /**
   * Starts the keychain with its password. If it was locked, the old one is ended first, because it
   * would ask for the password on a display.
   */
  async unlock(): Promise<void> {
    await this.end()
    const args = ["--foreground", "--unlock", "--components=secrets"]
    const daemon = spawn("gnome-keyring-daemon", args, {
      env: { ...process.env, ...this.environment },
      stdio: ["pipe", "ignore", "ignore"],
    })
    // This rejects if the program isn't installed.
    await once(daemon, "spawn")
    this.#daemon = daemon
    daemon.stdin.end(PASSWORD)
    const bus = ["--dest=org.freedesktop.DBus", "/org/freedesktop/DBus"]
    const owned = [...bus, "org.freedesktop.DBus.NameHasOwner", "string:org.freedesktop.secrets"]
    while (!this.#send(owned).includes("boolean true")) {
      if (hasEnded(daemon)) throw new Error("gnome-keyring-daemon ended before it was on the bus")
      await pause(20)
    }
  }

  /**
   * Locks the keychain, as if the user had left. There is no display on which it could ask for the
   * password.
   */
  lock(): void {
    const to = ["--dest=org.freedesktop.secrets", "/org/freedesktop/secrets"]
    const collection = "array:objpath:/org/freedesktop/secrets/collection/login"
    this.#send([...to, "org.freedesktop.Secret.Service.Lock", collection])
  }

  /** Ends the keychain. Its content stays on the disk. */
  async end(): Promise<void> {
    const daemon = this.#daemon
    if (daemon === null || hasEnded(daemon)) return
    const exit = once(daemon, "exit")
    daemon.kill()
    await exit
  }

  #send(args: readonly string[]): string {
    const env = { ...process.env, ...this.environment }
    return execFileSync("dbus-send", ["--session", "--print-reply", ...args], {
      env,
      encoding: "utf8",
    })
  }
}

/** Starts a session whose keychain is unlocked. */
export async function desktop(): Promise<Desktop> {
  const home = mkdtempSync(join(tmpdir(), "quorate-desktop-"))
  const runtime = join(home, "run")
  mkdirSync(runtime, { mode: 0o700 })
  const own = {
    HOME: home,
    XDG_RUNTIME_DIR: runtime,
    XDG_DATA_HOME: join(home, "share"),
    DISPLAY: "",
  }
  // Register this before the bus is made, because the last registered function runs first.
  onTestFinished(() => removeFolder(home))
  const address = await messageBus(own)
  const made = new Desktop({ ...own, DBUS_SESSION_BUS_ADDRESS: address })
  onTestFinished(() => made.end())
  await made.unlock()
  return made
}
