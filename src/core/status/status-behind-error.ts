/**
 * Rebuilds the status that an error stands for, so that the code that writes the banners also
 * advises on the error. An error has no names of devices, but its cause and its problem say which
 * devices there must be.
 */

import type { ErrorFacts } from "../base/errors.ts"
import { isResponse } from "../refresh/causes.ts"
import { STORAGE_WITNESS_KEY } from "../refresh/state/member-id.ts"
import type { AdviceMember, AdviceStatus, StageStatus } from "./advice-types.ts"
import type { AllStageTexts } from "./texts.ts"

const SELF: AdviceMember = { id: "self", name: "self", connected: true, self: true }
const STORAGE: AdviceMember = {
  ...absent(`${STORAGE_WITNESS_KEY}.1`, "storage"),
  capability: "witness",
}

/** With these causes, a device that can't be reached may have the newer tokens. */
const ON_ABSENT_DEVICE: ReadonlySet<string | null> = new Set([
  "holder_away",
  "may_be_revoked",
  "spent_elsewhere",
  "stuck",
])

/** Returns the sentence for a failed login whose cause would be described as that of a refresh. */
export function loginReasonOf(error: ErrorFacts): "earlier_grant" | "login_refused" | null {
  if (error.problem === "earlier_grant") return "earlier_grant"
  const isRefusal = error.code === "LOGIN_FAILED" && error.statusCause?.startsWith("http_4")
  return isRefusal === true ? "login_refused" : null
}

/** Only the stage and its cause. Null if the error names no cause. */
export function stageBehind(error: ErrorFacts): StageStatus | null {
  const { code, kind, problem, statusCause: cause } = error
  const hasLeft = problem === "signed_out"
  const stage = kind === "login" || code === "NOT_A_MEMBER" ? "relogin" : "connecting"
  if (cause === undefined || loginReasonOf(error) !== null) return null
  return { stage, cause, hasLeft, suspects: [], members: [] }
}

/** Null if the error says nothing about the state of the login. */
export function statusBehind(error: ErrorFacts, texts: AllStageTexts): AdviceStatus | null {
  const { code, problem = "" } = error
  const isOfStorage = Object.hasOwn(texts.storageProblems, problem)
  // A call for a token names these problems only if they cost the quorum. A setup names any.
  const isOfQuorum = ["NO_QUORUM", "NO_VALID_TOKEN", "TIMEOUT"].includes(code)
  const lacksQuorum = isOfQuorum && (isOfStorage || problem === "no_vote")
  const status = stageBehind(lacksQuorum ? { ...error, statusCause: "no_quorum" } : error)
  if (status === null) return null
  const other = absent("other", texts.anotherDevice)
  if (status.hasLeft === true) return error.isOnlyDevice ? status : { ...status, members: [other] }
  if (problem === "was_linked") return { ...status, wasLinked: true }
  if (problem === "no_vote") {
    const voters = ["first", "second"].map((id) => absent(id, texts.votingDevice))
    const members = [{ ...SELF, role: "learner" } as const, ...voters, STORAGE]
    return { ...status, members, storageWitness: "ok" }
  }
  if (isOfStorage && error.isOnlyDevice === true)
    return { ...status, members: [SELF, STORAGE], storageWitness: problem, waitLength: "long" }
  if (isOfStorage) return { ...status, members: [SELF, other, STORAGE], storageWitness: problem }
  const holder = ON_ABSENT_DEVICE.has(status.cause) && {
    members: [SELF, other],
    suspects: [other.id],
  }
  const takeoverAdvised = problem === "takeover_advised"
  const isInDoubt = problem === "in_doubt" || (takeoverAdvised && isResponse(status.cause ?? ""))
  return { ...status, ...holder, ...(isInDoubt && { inDoubtSince: 0 }), takeoverAdvised }
}

function absent(id: string, name: string): AdviceMember {
  return { id, name, connected: false, self: false }
}
