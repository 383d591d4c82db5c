/** What the CLI tells and asks the user around a standby login. */

import { errorCodeOrNull, isQuorateError, refusedError } from "#base/errors"
import { standbyWarningOf } from "#api/describe"
import type { ClusterStatus } from "#api/types"
import type { Context } from "../../context.ts"
import { describeFailure } from "../../failure.ts"
import { canAsk, confirmed } from "../../terminal/confirm.ts"
import { fallbackLines } from "../../terminal/fallback-advice.ts"
import { withSession } from "../../with-session.ts"

export const STANDBY_CREATED =
  "This device has a standby login now. It is used whenever the cluster has no quorum."

const SINGLE_GRANT =
  "Your provider allows only one login per account, so this logs your other devices out."

const WITNESS_COMMANDS = "quorate witness URL, or quorate invite --witness"

function explanationFor(status: ClusterStatus): string {
  return [
    "A standby login is a second login that only this device uses, while it can't reach the others.",
    status.singleGrant === true ? SINGLE_GRANT : standbyWarningOf(status),
    `For such a provider, add a witness instead: ${WITNESS_COMMANDS}`,
    "Choose the same account as on your other devices.",
  ].join("\n")
}

/**
 * Warns before a standby login is created. At a terminal the user has to agree.
 *
 * @throws QuorateError `DECLINED`.
 */
export async function agreeToStandby(context: Context): Promise<void> {
  const { output, signal } = context
  const explanation = explanationFor(await withSession(context, async (one) => one.status()))
  if (!canAsk(output)) return output.note(explanation)
  if (!(await confirmed(`${explanation}\nCreate a standby login?`, signal)))
    throw refusedError("DECLINED", "nothing was changed")
}

/**
 * Offers a standby login at a terminal, if a login for all devices failed for lack of a quorum.
 *
 * @param status that of the session in which the login failed.
 */
export async function offerStandbyAfterFailure(
  { output, signal }: Context,
  error: unknown,
  status: ClusterStatus | null,
): Promise<boolean> {
  if (errorCodeOrNull(error) !== "NO_QUORUM" || !canAsk(output)) return false
  if (status?.standby !== "possible" && status?.standby !== "needed") return false
  const problem = "The cluster has no quorum, so you can't log in for all devices."
  return confirmed(`${problem}\n${explanationFor(status)}\nLog in on this device only?`, signal)
}

/** Creates a standby login without asking. @returns notes for the user. */
export type LogInStandby = () => Promise<readonly string[]>

/**
 * Offers a standby login in advance, if the status advises one and the user can be asked. The
 * command has done its work by then, so a failed login doesn't fail it.
 *
 * @returns false if there was no question.
 */
export async function offerStandby(
  { output, signal }: Context,
  status: ClusterStatus,
  logIn: LogInStandby,
): Promise<boolean> {
  if (status.fallbackAdvice !== "standby-login" || !canAsk(output)) return false
  const problem = "This device gets no new tokens while it can't reach your other devices."
  const question = `${problem}\n${explanationFor(status)}\nCreate a standby login now?`
  if (!(await confirmed(question, signal, process, status.standbyRisk === undefined))) {
    output.note(LATER)
    return true
  }
  try {
    const notes = await logIn()
    for (const note of notes.length > 0 ? notes : [STANDBY_CREATED]) output.note(note)
  } catch (error) {
    if (!isQuorateError(error) || signal.aborted) throw error
    output.note(`no standby login was created: ${describeFailure(error).message}`)
    output.note(LATER)
  }
  return true
}

const LATER = "to create it later: quorate login --standby"

/** Like {@link offerStandby}. If there is no question, the advice is printed instead. */
export async function offerFallback(
  context: Context,
  status: ClusterStatus,
  logIn: LogInStandby,
): Promise<void> {
  if (context.output.json || (await offerStandby(context, status, logIn))) return
  for (const line of fallbackLines(status)) context.output.note(line)
}

/** Returns what the user has to know after a standby login was created. */
export function notesAfterStandby(
  status: Pick<ClusterStatus, "quorum" | "singleGrant" | "stage">,
): readonly string[] {
  if (status.stage !== "relogin" || !status.quorum) return []
  // The rejection of an imported or idle login is no proof of a single grant.
  if (status.singleGrant !== true) {
    return [
      "the shared login is no longer valid. To restore it: quorate login",
      `if it worked until now, the server may allow only one login per account. Then add a witness instead: ${WITNESS_COMMANDS}`,
    ]
  }
  return [
    "the server allows only one login per account, and has revoked the shared login. To restore it: quorate login",
    `instead of a standby login, add a witness: ${WITNESS_COMMANDS}`,
  ]
}
