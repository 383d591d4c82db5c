/**
 * Learns from logind that the machine is about to sleep, and delays the sleep until the member has
 * handed over. This only works on Linux with systemd. On other systems the clocks show afterwards
 * that the machine has slept.
 *
 * logind delays the sleep while a program holds a lock. The lock is a file descriptor that comes
 * over D-Bus, and JavaScript can't receive that. So two of the system's programs do the work:
 * `systemd-inhibit` holds the lock as long as its command runs, and the command is `gdbus`, which
 * prints logind's signal.
 */

import { existsSync } from "node:fs"

import { tryOrNull } from "../../core/base/errors.ts"
import { type Listener, spawnLineListener, scriptUntilParentExits } from "./system-tool.ts"
import { isWsl } from "./system-names.ts"

export interface SleepWatcher {
  /**
   * Called when the machine is about to sleep. The machine waits for the promise, for up to 5 s
   * unless it is configured differently. The promise must not reject.
   */
  readonly sleep: () => Promise<void>
  /** Called when the machine has slept, or stays awake after all. */
  readonly wake: () => void
}

const BUS = "/run/dbus/system_bus_socket"
/** Exists while NetworkManager runs. */
const NETWORK_MANAGER = "/run/NetworkManager"
const SIGNAL = /Manager\.PrepareForSleep \(true,?\)$/
const LISTEN = `command -v gdbus >/dev/null || exit 1
${scriptUntilParentExits("gdbus monitor --system --dest org.freedesktop.login1 --object-path /org/freedesktop/login1")}`
const INHIBIT = [
  "--what=sleep",
  "--mode=delay",
  "--who=quorate",
  "--why=Another device takes over refreshing the login",
  "sh",
  "-c",
  LISTEN,
]
/**
 * How long to wait before asking for the lock again, in ms. The time doubles after each failed
 * attempt. The system gives out no lock while the machine falls asleep, so a new lock means that
 * the machine is awake again.
 */
const RETRY_MS = { min: 1_000, max: 60_000 }

/**
 * True if the system leaves a member time to hand over before a sleep. Linux does so through
 * logind. Without logind it is a server or a container, which is shut down rather than put to
 * sleep.
 *
 * NetworkManager disconnects as soon as logind announces the sleep (`do_sleep_wake` in its
 * `nm-manager.c`). macOS and Windows don't wait for an application's `suspend()`, and a Linux
 * inside Windows sleeps together with it. A hand-over is tried there too, but may come too late.
 */
export function leavesTimeBeforeSleep(): boolean {
  const isCutFirst = tryOrNull(() => existsSync(NETWORK_MANAGER)) === true
  return process.platform === "linux" && !isWsl() && !isCutFirst
}

/** @returns a function that ends the watch, and lets the machine sleep. */
export function beforeSleep({ sleep, wake }: SleepWatcher): () => void {
  const { DBUS_SYSTEM_BUS_ADDRESS: bus } = process.env
  // Under Node's permission model even `existsSync` throws.
  const hasBus = bus !== undefined || tryOrNull(() => existsSync(BUS)) === true
  if (process.platform !== "linux" || !hasBus) return () => {}
  let current: Listener | null = null
  let timer: NodeJS.Timeout | undefined
  let retryMs: number = RETRY_MS.min
  // True after the first message from logind. If the bus has no logind, the listener is not started
  // again.
  let hasWorked = false
  let isToldToSleep = false
  const heard = async (listener: Listener, line: string): Promise<void> => {
    if (current !== listener) return
    hasWorked = true
    retryMs = RETRY_MS.min
    if (SIGNAL.test(line)) {
      isToldToSleep = true
      await sleep()
      // The lock ends together with the listener.
      listener.end()
    } else if (isToldToSleep) {
      isToldToSleep = false
      wake()
    }
  }
  const ended = (listener: Listener): void => {
    if (current !== listener) return
    current = null
    listener.end()
    if (!hasWorked) return
    timer = setTimeout(listen, retryMs).unref()
    retryMs = Math.min(2 * retryMs, RETRY_MS.max)
  }
  const listen = (): void => {
    const listener: Listener = spawnLineListener("systemd-inhibit", INHIBIT, {
      env: bus === undefined ? {} : { DBUS_SYSTEM_BUS_ADDRESS: bus },
      heard: (line) => void heard(listener, line),
      ended: () => ended(listener),
    })
    current = listener
  }
  listen()
  return () => {
    clearTimeout(timer)
    const listener = current
    current = null
    listener?.end()
  }
}
