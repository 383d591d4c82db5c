/**
 * Delays the exit of a service whose keychain is locked. The system restarts it within seconds, and
 * each start would show the password dialog that the user has just declined.
 */

import { watch } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"

import { tryOrNull } from "#base/errors"
import { hasDisplay } from "#system/browser"
import type { Context } from "../context.ts"
import { serviceState } from "./system.ts"

/** Without a display nobody was asked, and the user may log in at any moment. */
const WAITS = {
  declined: { ms: 3_600_000, text: "an hour" },
  unasked: { ms: 30_000, text: "30 s" },
}

/** Resolves at once unless this process is the service. */
export async function waitForKeychain({ output, profile, signal }: Context): Promise<void> {
  if (process.stderr.isTTY || !serviceState(profile).running) return
  const { ms, text } = hasDisplay() ? WAITS.declined : WAITS.unasked
  const unlocked = new AbortController()
  // A process that creates the socket has read the key.
  const watcher = tryOrNull(() =>
    watch(profile, (_, name) => name === "socket" && unlocked.abort()).on("error", () => {}),
  )
  output.note(`the keychain is locked. Trying again in ${text}, or when a program opens this login`)
  await sleep(ms, undefined, { signal: AbortSignal.any([signal, unlocked.signal]) }).catch(() => {})
  watcher?.close()
  signal.throwIfAborted()
}
