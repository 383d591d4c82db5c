/** The ways in which an application asks for tokens. The judges watch each call. */

import { isQuorateError } from "../../../src/core/base/errors.ts"
import { describeStage } from "../../../src/core/status/describe.ts"
import type { GetTokenOptions, Token } from "../../../src/session/contracts/types.ts"
import type { Device } from "../availability/device.ts"
import { HOUR_MS } from "../scenario/scenario.ts"
import { WORLD_EPOCH_MS } from "../world/request.ts"
import { refreshTokenOf } from "../world/server.ts"
import type { Period } from "./call-judge.ts"
import { PROMPT_MS } from "./excuses.ts"
import { gradeByDuration, LOOK_MS, progress } from "./grades.ts"
import { mainReasonOf } from "./main-reason.ts"
import { type OrdinaryDay, PAUSE_MS } from "./ordinary-day.ts"
import type { ServerFailure } from "./server-failures.ts"

/** The events of a call have come by then. */
const MOMENT_MS = 1_000
/** A caller hears of a rejection before the log has it, which takes a write to the storage. */
const REPORT_MS = 3_000
const MINUTE_MS = 60_000
/** The longest that a failure of the server may delay the next token once it is over. */
const RECOVERY_MS = 2 * HOUR_MS

/** One call of `getToken`. @returns null after an error. */
export async function call(
  day: OrdinaryDay,
  device: Device,
  options: GetTokenOptions = {},
): Promise<Token | null> {
  const { calls, home, statuses } = day
  const { name } = device
  const rejected = options.rejected && refreshTokenOf(options.rejected)
  const judged = calls.tokenRequested(name, {
    ...options,
    rejected,
    isForced: options.mode === "force",
  })
  const stopWatching = watchWait(day, device, judged)
  const result = await home.getToken(device, options).catch(codeOf).finally(stopWatching)
  day.count("calls")
  day.note?.(`${name} gets ${typeof result === "string" ? result : result.accessToken}`)
  if (typeof result === "string") {
    const verdict = judged.failed(result)
    day.count("excused calls")
    day.count(`no token because ${mainReasonOf(judged.excuses)}`)
    const { banner: atFailure, status: before } = day.screenOf(device)
    await home.runFor(REPORT_MS)
    day.report(verdict())
    // If a new pair has come since, the banner must have agreed with the error when that came.
    const { epoch, generation } = day.screenOf(device).status
    const isOver =
      atFailure.stage === "relogin" && (epoch > before.epoch || generation > before.generation)
    day.judgeBanner(device, (banner) => statuses.failed(name, isOver ? atFailure : banner, result))
    const { cause } = day.screenOf(device).banner
    if ((cause === "logged_out" || cause === "removed") && day.tokenFileOf(device)?.content)
      day.report(`rule 4: the token file of ${name} outlasts the login`)
    return null
  }
  const { accessToken, expiresAt, unmet } = result
  const [refreshToken, expiresAtMs] = [refreshTokenOf(accessToken), expiresAt - WORLD_EPOCH_MS]
  day.report(judged.served({ refreshToken, expiresAtMs, isUnmet: unmet !== undefined }))
  if (!works(day, result)) return result
  await home.runFor(MOMENT_MS)
  const { accessToken: announced = accessToken, banner, status } = day.screenOf(device)
  if (day.judge.working() !== refreshToken) return result
  day.judgeBanner(device, (shown) => statuses.served(name, shown))
  const file = day.tokenFileOf(device)
  if (file !== undefined && file.content !== refreshToken && expiresAtMs > home.nowMs + MINUTE_MS)
    day.report(progress(`rule 4: the token file of ${name} lacks the token that callers get`))
  const { code } = describeStage(status).advice ?? {}
  const isShownFirst = code === "fix-storage" || code === "remove-replaced"
  const missing = day.versions.missingScope(name, refreshToken)
  if (
    status.missingScope !== missing ||
    (banner.isSilent && !isShownFirst && (code === "grant-scope") !== (missing !== undefined))
  )
    day.report(progress(`rule 7: ${name} is wrong about the scope that its login lacks`))
  // After a removal, the same tokens may have become the next generation, with new keys.
  const isReencrypted =
    status.generation > result.generation && status.generation === device.status().generation
  const isShown =
    announced === accessToken &&
    (status.generation === result.generation || isReencrypted) &&
    Math.abs((status.expiresAt ?? 0) - expiresAt) < 2 * MOMENT_MS
  if (!isShown)
    day.report(progress(`rule 7: the events of ${name} don't show the token that callers get`))
  return result
}

/** Shows the banner to the judge each second. @returns a function that ends this. */
function watchWait(day: OrdinaryDay, device: Device, wait: Period): () => void {
  const { calls, home, provider, statuses } = day
  const screen = day.screenOf(device)
  const isNew = screen.status.stage === "ready" && screen.status.cause === null
  statuses.busy(device.name)
  const graded = gradeByDuration()
  // The extra millisecond lets the events of the same moment come first.
  const later = (): (() => void) =>
    home.world.scheduler.schedule(home.nowMs + LOOK_MS + 1, () => {
      calls.update()
      day.report(graded(statuses.waiting(wait, screen.banner, isNew)))
      const attemptAtMs = Math.max(provider.attemptAtMs, provider.probeAtMs)
      day.report(statuses.predicts(wait, screen.banner, attemptAtMs))
      cancel = later()
    })
  let cancel = later()
  return () => cancel()
}

export function works({ home }: OrdinaryDay, { accessToken }: Token): boolean {
  return home.world.server.accepts(accessToken, home.nowMs)
}

/** Calls the API, and names a rejected token in the next call. @returns the token that worked. */
export async function needToken(
  day: OrdinaryDay,
  device: Device,
  options: GetTokenOptions = {},
): Promise<string | null> {
  let token = await call(day, device, options)
  while (token !== null && !works(day, token) && !day.isOver) {
    if (token.unmet !== undefined && day.excuses(device).length > 0) return null
    if (token.unmet !== undefined) await day.home.runFor(MINUTE_MS)
    token = await call(day, device, { ...options, rejected: token.accessToken })
  }
  return token?.accessToken ?? null
}

/** The API rejects every token so far, so that the caller needs a refresh. */
export function needNewToken(
  day: OrdinaryDay,
  device: Device,
  options?: GetTokenOptions,
): Promise<string | null> {
  day.home.world.server.rejectAccessTokens()
  return needToken(day, device, options)
}

/** The failure lasts for as long as the caller waits. */
export function meetFailure(
  day: OrdinaryDay,
  device: Device,
  failure: ServerFailure,
  options?: GetTokenOptions,
): Promise<void> {
  return day.provider.failDuring(failure, () => needNewToken(day, device, options))
}

/** A patient caller needs a refresh, and `repair` ends an outage after `outageMs`. */
export async function waitThrough(
  day: OrdinaryDay,
  device: Device,
  outageMs: number,
  repair: () => void,
): Promise<void> {
  const { home } = day
  const cancel = home.world.scheduler.schedule(home.nowMs + outageMs, repair)
  await needNewToken(day, device, { timeoutMs: outageMs + 2 * PROMPT_MS })
  cancel()
  repair()
}

/** The user closes the lid on a call that may have failed, and asks again after the wake. */
export async function askAroundSleep(day: OrdinaryDay, device: Device): Promise<void> {
  await needNewToken(day, device)
  await day.around.sleep(device)
  await day.home.runFor(MINUTE_MS)
  await day.around.switchOn(device)
  await needToken(day, device)
}

/** A rejection that is blamed on the network is worth an attempt in the next one. */
export async function changeNetwork(day: OrdinaryDay, device: Device): Promise<void> {
  if (day.excuses(device).every(({ causes }) => causes.test("refused_place_")))
    day.calls.obstacles.retryRequested(device.name)
  device.application.session.resume()
  await day.pause()
  await needToken(day, device)
}

/** Asks again as soon as the device has no excuse left. */
export async function waitForRecovery(day: OrdinaryDay, device: Device): Promise<void> {
  const { home } = day
  const endMs = home.nowMs + RECOVERY_MS
  while (day.excuses(device).length > 0 && home.nowMs < endMs) await home.runFor(PROMPT_MS)
  await needToken(day, device)
}

/** A token that is in use is replaced before it expires, so its callers never wait. */
export async function work(day: OrdinaryDay, device: Device): Promise<void> {
  if ((await needToken(day, device)) === null) return
  const startMs = day.home.nowMs
  for (let calls = 0; calls < 6 && day.excuses(device).length === 0; calls += 1) {
    await day.home.runFor(13 * MINUTE_MS)
    const token = await call(day, device)
    const { excusedAtMs, excuses } = day.calls.historyOf(device.name)
    if (token?.source !== "cache" && (excuses.size === 0 || excusedAtMs < startMs))
      day.report(progress(`rule 4: the token of ${device.name} has expired while it was in use`))
  }
}

/** Begins a refresh, and calls `interrupt` once the server has issued the new pair. */
export async function duringRefresh(
  day: OrdinaryDay,
  device: Device,
  interrupt: () => unknown,
): Promise<void> {
  const { home } = day
  const { server } = home.world
  const rejected = await needToken(day, device)
  if (rejected === null) return
  server.rejectAccessTokens()
  day.calls.refreshRequested()
  const [before, endMs] = [server.counts.refreshes, home.nowMs + PAUSE_MS]
  const ended = new AbortController()
  device.application.session.getToken({ rejected, signal: ended.signal }).catch(() => {})
  await home.runUntil(() => server.counts.refreshes > before, endMs)
  if (server.counts.refreshes > before) await interrupt()
  ended.abort()
}

/** @throws the error if it isn't one of the product's. */
export function codeOf(error: unknown): string {
  if (!isQuorateError(error)) throw error
  return error.code
}
