/**
 * `leave`: takes this device out of the cluster. The cluster decides whether the other devices can
 * continue without it. Without a quorum, only the user can decide that.
 */

import { describeError } from "#api/describe-error"
import type { MemberStatus, Session } from "#api/types"
import { signOutWith } from "#plugin/handover"
import {
  confirmed,
  type RequireConfirmation,
  runWithConfirmation,
  isUnattended,
} from "../../terminal/confirm.ts"
import type { Context } from "../../context.ts"
import {
  FIND_DEVICES_MS,
  requireProfile,
  waitForClusterState,
  withSession,
} from "../../with-session.ts"
import { isQuorateError, quotedNames, refusedError, withErrorMessage } from "#base/errors"

export async function leave(
  context: Context,
  { force = false }: { readonly force?: boolean },
): Promise<void> {
  const { output, profile, signal } = context
  requireProfile(profile)
  const isProper = await runWithConfirmation(context, force || isUnattended(), (agree) =>
    withSession(context, async (session) => {
      await waitForClusterState(session, signal, FIND_DEVICES_MS)
      const status = session.status()
      agreeToLeave(status.members.find(({ self }) => self)?.id, status, agree)
      return leaveOrAsk(session, context, force)
    }),
  )
  output.answer(
    { left: true },
    isProper
      ? "This device has left, and the others continue. You can delete its profile."
      : "This device has erased its tokens, and you can delete its profile. If another device still lists it, run `quorate remove` there.",
  )
}

/** @returns false if the user has accepted a risk. */
async function leaveOrAsk(session: Session, context: Context, force: boolean): Promise<boolean> {
  try {
    await signOutWith(session, { refusesLast: true })
    return true
  } catch (error) {
    const action = describeError(error).actions.find(({ type }) => type === "sign-out")
    if (!isQuorateError(error) || action === undefined) throw error
    const { login, risks = [], warning } = action
    if (!force && isUnattended()) {
      const hint = `try again later, or add --force. ${warning}`
      throw withErrorMessage(error, `${error.message}; nothing was changed`, hint)
    }
    const text = `This device can't leave now: ${error.message}.\nIf it leaves anyway:\n${warning}`
    if (force) context.output.note(text)
    else if (!(await confirmed(`${text}\nLeave anyway?`, context.signal)))
      throw refusedError("DECLINED", "nothing was changed")
    await signOutWith(session, { force: true, refusesLast: true, ...(!force && { login, risks }) })
    return false
  }
}

interface Cluster {
  readonly members: readonly (Partial<MemberStatus> & Pick<MemberStatus, "name">)[]
  readonly storageWitness?: string | undefined
}

/** Has the user agree if another device is away and knows only the device that leaves. */
export function agreeToLeave(
  going: string | undefined,
  status: Cluster,
  agree: RequireConfirmation,
): void {
  const text = meetingText(going, status)
  if (text !== null) agree(text)
}

/** A storage witness with several votes introduces the devices to each other. */
function hasEndorsements(members: Cluster["members"]): boolean {
  return members.some(({ votes }) => votes !== undefined)
}

/** This device can't always tell whether an absent one has heard of the others. */
export function possibleMeetingText({ members, storageWitness }: Cluster): string | null {
  const staying = members.filter(({ capability, self }) => capability === "full" && self !== true)
  const away = staying.filter(({ connected }) => connected !== true)
  if (hasEndorsements(members)) return null
  if (storageWitness === undefined || staying.length < 2 || away.length === 0) return null
  return `If ${quotedNames(away)} has never been on together with the other devices, it may get no tokens until it has met them. Have them on in the same network, until \`quorate devices\` there shows the others as connected.`
}

/** Says which devices have to meet if this member leaves. Null if all know each other. */
export function meetingText(
  going: string | undefined,
  { members, storageWitness }: Cluster,
): string | null {
  const alone = members.filter(({ knowsOnly }) => knowsOnly !== undefined && knowsOnly === going)
  if (alone.length === 0 || hasEndorsements(members)) return null
  const names = quotedNames(alone)
  const risk =
    storageWitness === undefined
      ? "it may not find them again"
      : "it may get no tokens until it has met them, even with the storage witness"
  return `${names} has been offline since before the other devices joined. Without the device that leaves, ${risk}.\nTo prevent that, open ${names} once while all are running. Otherwise invite it again: quorate invite`
}
