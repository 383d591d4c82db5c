/**
 * `leave`: takes this device out of the cluster. The cluster decides whether the other devices can
 * continue without it.
 */

import type { MemberStatus } from "#api/types"
import {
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
import { REVOCATION_FAILED } from "../login/logout.ts"
import { quotedNames } from "#base/errors"

export async function leave(context: Context): Promise<void> {
  const { output, profile, signal } = context
  requireProfile(profile)
  await runWithConfirmation(context, isUnattended(), (agree) =>
    withSession(context, async (session) => {
      await waitForClusterState(session, signal, FIND_DEVICES_MS)
      const status = session.status()
      agreeToLeave(status.members.find(({ self }) => self)?.id, status, agree)
      await session.leave()
      if (session.status().unendedSince !== undefined) output.note(REVOCATION_FAILED)
    }),
  )
  output.answer(
    { left: true },
    "This device has left, and the others continue. You can delete its profile.",
  )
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
