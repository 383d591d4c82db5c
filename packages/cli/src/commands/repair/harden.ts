/**
 * `harden`: makes the devices that refresh vouch for all devices and their keys. Tells the user
 * which programs that locks out. The cluster decides whether every device supports it.
 */

import type { ClusterStatus, Session } from "#api/types"
import { type RequireConfirmation, runWithConfirmation } from "../../terminal/confirm.ts"
import type { Context } from "../../context.ts"
import { FIND_DEVICES_MS, waitForClusterState, withSession } from "../../with-session.ts"
import { quotedNames } from "#base/errors"

export interface HardenOptions {
  readonly preview?: boolean
  readonly yes?: boolean
}

export async function harden(
  context: Context,
  { preview = false, yes = false }: HardenOptions,
): Promise<void> {
  const { output, signal } = context
  const work = async (session: Session, agree: RequireConfirmation): Promise<void> => {
    await waitForClusterState(session, signal, FIND_DEVICES_MS)
    const status = session.status()
    if (status.hardened === true) return output.answer({ hardened: true }, DONE_BEFORE)
    await session.harden({ preview: true })
    const text = shutOutText(status)
    if (preview) return output.answer({ hardened: false }, `It is possible. ${text}`)
    agree(`${GAIN}\n${text}`)
    await session.harden()
    output.answer({ hardened: true }, DONE)
  }
  await runWithConfirmation(context, yes, (agree) =>
    withSession(context, (session) => work(session, agree)),
  )
}

/**
 * Says that quorate 0.1.0 will be locked out, on which devices it was used recently, and that this
 * can't be undone.
 */
export function shutOutText({ members }: Pick<ClusterStatus, "members">): string {
  const devices = members.filter(({ olderProgram }) => olderProgram === true)
  const used =
    devices.length === 0
      ? ""
      : ` It was used within 30 days on ${quotedNames(devices)}: update every program there that uses the login.`
  return `After that, quorate 0.1.0 can no longer use this login, on any device.${used} This cannot be undone.`
}

const GAIN =
  "The devices will vouch for each other, and a future quantum computer can't read later tokens in recorded traffic."
const DONE = "The devices that refresh vouch for all devices and their keys from now on."
const DONE_BEFORE = "Already hardened: the devices vouch for each other."
