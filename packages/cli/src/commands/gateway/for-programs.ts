/**
 * Makes sure that this user's gateway runs while programs use quorate. One process serves the
 * programs of all the user's logins. The user's other processes wait until that one ends. Then one
 * of them takes over.
 */

import { mkdirSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"

import { isQuorateError } from "#base/errors"
import { retryPauseMs } from "#base/random"
import {
  followGateway,
  gatewayAddress,
  gatewayIdentityKey,
  hasPrograms,
  portTakenText,
} from "#gateway/programs"
import { userLogins } from "#gateway/clients"
import { openProfileDirectory } from "#internal/io/machine/profile"
import type { Session } from "#api/types"
import { waitForAbort, type Context } from "../../context.ts"
import { watchOrPoll } from "../../service/watch-or-poll.ts"
import type { Tell } from "../basic/run.ts"

/**
 * The backoff before the next attempt to listen, in ms. It is random, so that several processes
 * don't try to replace a gateway at the same moment.
 */
const PAUSE_MS = { first: 400, max: 60_000 }
/** Earlier failures may only mean that another gateway was starting or ending. */
const SILENT_FAILURES = 2
/** If another program uses the gateway's port, try again after this time, in ms. */
const STRANGER_MS = 30_000

/**
 * Runs the gateway until `signal` is aborted, and waits while another process runs it.
 * @param isWanted true if the gateway should run even without adopted programs
 */
export async function serveAdopted(
  session: Session,
  context: Context,
  signal: AbortSignal,
  tell: Tell,
  isWanted = false,
): Promise<void> {
  let last = ""
  // Leaves out an event that repeats the last one.
  const news: Tell = (told) => {
    if (told.text !== last) tell(told)
    last = told.text
  }
  let failures = 0
  while (!signal.aborted) {
    if (!isWanted) await programsAdopted(context.profile, signal)
    if (signal.aborted) return
    // Import this late, because most users have adopted no program and never need a gateway.
    const { listenForPrograms } = await import("./gateway.ts")
    const url = await gatewayAddress()
    const gateway = await listenForPrograms(session, context, url, tell).catch((error: unknown) => {
      if (isQuorateError(error) && error.code === "CANNOT_LISTEN") return error
      throw error
    })
    if (!isQuorateError(gateway)) {
      await waitForAbort(signal)
      return gateway.close()
    }
    failures = (await waitForOtherGateway(url, signal, news)) ? 0 : failures + 1
    if (failures > SILENT_FAILURES) {
      const text = `your adopted programs can't get tokens: ${gateway.message}. quorate keeps trying`
      news({ json: { event: "gateway", url, state: "failed" }, text })
    }
    await pause(retryPauseMs(Math.random, failures, PAUSE_MS.first, PAUSE_MS.max), signal)
  }
}

/** Resolves as soon as any of the user's logins has an adopted program. */
async function programsAdopted(profile: string, signal: AbortSignal): Promise<void> {
  const { gatewayClients } = openProfileDirectory(profile)
  const isNeeded = (): boolean => hasPrograms(profile) || userLogins().some(hasPrograms)
  if (isNeeded()) return
  mkdirSync(gatewayClients, { recursive: true, mode: 0o700 })
  await new Promise<void>((resolve) => {
    const look = (): void => {
      if (!signal.aborted && !isNeeded()) return
      stop()
      signal.removeEventListener("abort", look)
      resolve()
    }
    const stop = watchOrPoll(gatewayClients, look)
    signal.addEventListener("abort", look)
    look()
  })
}

const pause = (ms: number, signal: AbortSignal): Promise<void> =>
  sleep(ms, undefined, { signal }).catch(() => {})

/** Waits until the gateway's port may be free again. Returns false if no program answers there. */
async function waitForOtherGateway(url: string, signal: AbortSignal, tell: Tell): Promise<boolean> {
  const found = await followGateway(url, gatewayIdentityKey(), signal).catch(() => null)
  if (found?.proven === "own") {
    const text = `another process of yours serves your programs at ${url}`
    tell({ json: { event: "gateway", url, state: "elsewhere" }, text })
    await found.ended
  }
  if (found?.proven === "stranger") {
    tell({ json: { event: "gateway", url, state: "stranger" }, text: portTakenText(url) })
    await pause(STRANGER_MS, signal)
  }
  return found?.proven === "own" || found?.proven === "stranger"
}
