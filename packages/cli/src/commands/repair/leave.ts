/**
 * `leave`: takes this device out of the cluster. The cluster decides whether the other devices can
 * continue without it.
 */

import type { MemberStatus } from "#api/types"
import { type RequireConfirmation, runWithConfirmation } from "../../terminal/confirm.ts"
import type { Context } from "../../context.ts"
import {
  FIND_DEVICES_MS,
  requireProfile,
  waitForClusterState,
  withSession,
} from "../../with-session.ts"
import { quotedNames } from "#base/errors"

export async function leave(context: Context): Promise<void> {
  const { output, profile, signal } = context
  requireProfile(profile)
  await runWithConfirmation(context, process.stdin.isTTY !== true, (agree) =>
    withSession(context, async (session) => {
      await waitForClusterState(session, signal, FIND_DEVICES_MS)
      const { members } = session.status()
      agreeToLeave(members.find(({ self }) => self)?.id, members, agree)
      await session.leave()
    }),
  )
  output.answer(
    { left: true },
    "This device has left, and the others continue. You can delete its profile.",
  )
}

/** Has the user agree if another device is away and knows only the device that leaves. */
export function agreeToLeave(
  going: string | undefined,
  members: readonly Pick<MemberStatus, "knowsOnly" | "name">[],
  agree: RequireConfirmation,
): void {
  const alone = members.filter(({ knowsOnly }) => knowsOnly !== undefined && knowsOnly === going)
  if (alone.length === 0) return
  const names = quotedNames(alone)
  agree(
    `${names} has been offline since before the other devices joined. Without the device that leaves, it may not find them again.\nTo prevent that, open ${names} once while all are running. Otherwise invite it again: quorate invite`,
  )
}
