/**
 * One process serves the programs of all the user's logins. The user's other processes wait until
 * that one ends. Then one of them takes over.
 */

import { setTimeout as sleep } from "node:timers/promises"

import { isQuorateError } from "#base/errors"
import { retryPauseMs } from "#base/random"
import type { Gateway } from "#gateway"
import { followGateway, gatewayAddress, gatewayIdentityKey, portTakenText } from "#gateway/programs"
import { waitForAbort } from "../../context.ts"
import type { Tell } from "../../foreground.ts"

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
 *
 * @param untilNeeded - awaited before each attempt to listen. Null if the gateway is always needed.
 */
export async function keepGatewayRunning(
  listen: (url: string) => Promise<Gateway>,
  signal: AbortSignal,
  tell: Tell,
  untilNeeded: (() => Promise<void>) | null = null,
): Promise<void> {
  let last = ""
  // Leaves out an event that repeats the last one.
  const news: Tell = (told) => {
    if (told.text !== last) tell(told)
    last = told.text
  }
  let failures = 0
  while (!signal.aborted) {
    await untilNeeded?.()
    if (signal.aborted) return
    const url = await gatewayAddress()
    const gateway = await listen(url).catch((error: unknown) => {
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
