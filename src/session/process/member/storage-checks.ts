/**
 * Keeps the checks of a storage apart. All checks of a member write the same object, so two at once
 * would make a good storage look as if it had no compare-and-swap.
 */

import { isDeepStrictEqual } from "node:util"

import { usageError } from "../../../core/base/errors.ts"

/** The end of the last check of each object. */
const lastChecks = new Map<string, Promise<unknown>>()

/** @param place identifies the storage and the probe in it. */
export function checkAlone<T>(place: string, run: () => Promise<T>): Promise<T> {
  const check = (lastChecks.get(place) ?? Promise.resolve()).then(run)
  const ended = check.catch(() => {})
  lastChecks.set(place, ended)
  void ended.then(() => lastChecks.get(place) === ended && lastChecks.delete(place))
  return check
}

interface Setup {
  readonly request: object
  readonly result: Promise<boolean>
  readonly replaced: AbortController
}

const setups = new WeakMap<object, Setup>()

/**
 * Runs one setup for a member at a time. An equal request gets the result of the running one. Any
 * other replaces it, so a user who corrects a URL doesn't wait for the wrong one.
 *
 * @throws QuorateError `CLOSED` if a later request has replaced this one.
 */
export function runLatestSetup(
  member: object,
  request: object,
  setUp: (replaced: AbortSignal) => Promise<boolean>,
): Promise<boolean> {
  const running = setups.get(member)
  if (running !== undefined && isDeepStrictEqual(running.request, request)) return running.result
  running?.replaced.abort(usageError("CLOSED", "a later call has chosen another storage"))
  const replaced = new AbortController()
  const result = setUp(replaced.signal).finally(() => {
    replaced.signal.throwIfAborted()
    setups.delete(member)
  })
  setups.set(member, { request, result, replaced })
  return result
}
