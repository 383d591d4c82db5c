/**
 * What the user can do about the current state, as commands to type. Safe commands come first, and
 * then those that give up a device.
 */

import { quote } from "#base/errors"
import { shellWord } from "#base/typed"
import { isStorageWitness } from "#admin/members"
import { devicesThatCanLogIn } from "#plugin/status"
import { describeStage, reasonOf } from "#api/describe"
import type { Reason } from "#api/texts"
import type { ClusterStatus, MemberStatus } from "#api/types"
import { dateTimeText } from "./text.ts"

/**
 * Shown if a device that joined while this one was offline is connecting to it now. `recover` would
 * end the login on that device, so waiting is the only way.
 */
const WAIT_FOR_CALLER =
  "wait: a device that joined while this one was offline has the login, and is connecting"

const STEPS: Readonly<Partial<Record<Reason, (status: ClusterStatus) => readonly string[]>>> = {
  no_quorum: stepsWithoutQuorum,
  restored: afterBackup,
  never_logged_in: toLogIn,
  logged_out: toLogIn,
  login_ended: toLogIn,
  login_awaited: (status) => [loginAdvice(status)],
  stuck: openOrLogIn,
  in_doubt: orTakeOver,
  holder_away: orTakeOver,
  spent_elsewhere: openOrLogIn,
  removed: () => ["run `quorate invite` on another device, then here: quorate up"],
}

/** The server rejects the client or the request. It may accept them the next time. */
const REFUSED: ReadonlySet<Reason> = new Set([
  "client_refused",
  "grant_refused",
  "request_refused",
  "unclear_refusal",
  "refused_here",
])

/**
 * Returns an empty list if all is well, or if quorate continues by itself.
 *
 * @param isEarly true while the other devices may just not have connected yet. Leaves out the steps
 *   for devices that are lost.
 */
export function nextSteps(status: ClusterStatus, isEarly = false): readonly string[] {
  const [first, ...later] = stepsForSharedLogin(status)
  if (first === undefined) return []
  const offersStandby = status.standby === "possible" || status.standby === "needed"
  const needsWitness = !status.quorum && status.fallbackAdvice === "witness"
  const fallback = [...(offersStandby ? [LOG_IN_HERE] : []), ...(needsWitness ? [ADD_WITNESS] : [])]
  return [first, ...fallback, ...(isEarly ? [] : later)]
}

const ADD_WITNESS =
  "to prevent this, add a witness later: quorate witness URL, or quorate invite --witness"
const LOG_IN_HERE = "continue on this device alone: quorate login --standby"

function stepsForSharedLogin(status: ClusterStatus): readonly string[] {
  const { cause, inDoubtSince, nextAttemptAt, stage, stopsAt } = status
  const { action, silent } = describeStage(status)
  if (cause === null && status.copied === true) return [INVITE_COPY]
  // This quorum doesn't return by itself, even if tokens still come without it.
  if (cause === "no_quorum" && awaitsRestoredVoter(status)) return stepsWithoutQuorum(status)
  if (cause === null || (silent && stopsAt === undefined)) return []
  // The cause of a doubt may be the server's last response.
  const isDoubt = stage !== "relogin" && cause !== "restored" && inDoubtSince !== null
  const reason = isDoubt ? "in_doubt" : reasonOf(stage, cause)
  const steps = STEPS[reason]
  if (steps !== undefined) return steps(status)
  if (REFUSED.has(reason)) return action === null ? [TRY_NOW] : [action, TRY_NOW]
  if (action !== null) return [action]
  // With `stopsAt` the token still works, but no new one will come by itself, for example because
  // the only device was restored from a backup.
  if (stopsAt !== undefined) return openOrLogIn(status)
  // Nothing is planned, for example because the device has just joined.
  return stage === "connecting" && nextAttemptAt === null ? [TRY_NOW] : []
}

function awaitsRestoredVoter({ members }: ClusterStatus): boolean {
  const voters = members.filter(({ role }) => role === "voter")
  return voters.length === 1 && voters[0]?.isRestored === true
}

const INVITE_COPY = "to use both, run `quorate invite` here, then on the other one: quorate up"
const TRY_NOW = "try again at once: quorate token --force"

function openOrLogIn(status: ClusterStatus): readonly string[] {
  const { members, suspects } = status
  const suspected = members.filter(
    (one) => !one.self && !one.connected && suspects.includes(one.id),
  )
  return [...suspected.map(({ name }) => startAdvice(quote(name))), loginAdvice(status)]
}

/** The refresh token may be used up. Sending it again shows whether it is. */
function orTakeOver(status: ClusterStatus): readonly string[] {
  return [...openOrLogIn(status), "try again at once: quorate takeover"]
}

/** For a device that cannot reach enough others to agree with. */
export function stepsWithoutQuorum(status: ClusterStatus): readonly string[] {
  if (status.callers !== undefined) return [WAIT_FOR_CALLER]
  const others = status.members.filter(isOtherDevice)
  const restored = others.find((one) => one.isRestored === true)
  if (restored !== undefined) {
    const isFull = status.members.some(({ capability, self }) => self && capability === "full")
    const where = isFull ? "To continue from this device" : "Run this there"
    return [`${quote(restored.name)} was restored from a backup. ${where}: quorate recover`]
  }
  const away = others.filter(({ connected }) => !connected)
  const [first] = away
  // A device that sleeps may still look connected.
  if (first === undefined) return others.length === 0 ? [] : [startAdvice(namesOf(others))]
  return [
    startAdvice(namesOf(away)),
    ...(away.length > 1 && away.length === others.length ? [IN_MINORITY] : []),
    "if it runs there, but the devices don't find each other, run this on both at the same time: quorate up",
    "if it is permanently lost: quorate recover",
    `if it was stolen: quorate remove --compromised ${away.length === 1 ? shellWord(first.name) : "NAME"}`,
  ]
}

const IN_MINORITY =
  "if they stay in another network, this device is the minority: connect to that network, for example through a VPN"

const ALL_RESTORED =
  "the other device was restored from a backup, too. On the one that was used last: quorate recover"

const FOUND_BY_NEWER_DEVICE =
  "if this persists, run it on another device, or here if the others are witnesses or read-only: quorate recover"

/** A login needs a majority, like a refresh. */
function toLogIn(status: ClusterStatus): readonly string[] {
  const [first, ...others] = status.quorum ? [] : stepsWithoutQuorum(status)
  const login = loginAdvice(status)
  return first === undefined ? [login] : [`${first}; then ${login}`, ...others]
}

function afterBackup({ members, restoredFrom }: ClusterStatus): readonly string[] {
  const others = members.filter(isOtherDevice)
  const start =
    others.length === 0
      ? "start your other devices: they find this one within a minute or two"
      : startAdvice(namesOf(others))
  if (restoredFrom !== undefined) {
    const wasMoved = `if no device has used the login after ${dateTimeText(restoredFrom)}: quorate takeover`
    return [start, wasMoved, "if there is no other device: quorate login"]
  }
  if (others.length === 0) return [start, FOUND_BY_NEWER_DEVICE]
  if (others.every(({ capability }) => capability !== "full"))
    return ["a witness or read-only device can't readmit this one: quorate recover"]
  const there = others.filter(({ capability, connected }) => connected && capability === "full")
  if (there.some(({ isRestored }) => isRestored === true)) return [ALL_RESTORED]
  return there.length === 0
    ? [start, "if the others are permanently lost: quorate recover"]
    : [`if this persists, run it on ${namesOf(there)}: quorate recover`]
}

/** The storage witness can't be started, stolen or restored like a device. */
function isOtherDevice({ id, self }: MemberStatus): boolean {
  return !self && !isStorageWitness(id)
}

function loginAdvice({ members }: ClusterStatus): string {
  const able = devicesThatCanLogIn(members).map((name) => quote(name))
  return able.length === 0
    ? "log in: quorate login"
    : `log in on ${able.join(" or ")}: quorate login`
}

function startAdvice(names: string): string {
  return `start quorate on ${names}: quorate up`
}

function namesOf(members: readonly MemberStatus[]): string {
  return members.map(({ name }) => quote(name)).join(" or ")
}
