/** `harden`: hardens the cluster now. */

import type { Context } from "../../context.ts"
import { FIND_DEVICES_MS, waitForClusterState, withSession } from "../../with-session.ts"

export interface HardenOptions {
  readonly preview?: boolean
}

export function harden(context: Context, { preview = false }: HardenOptions): Promise<void> {
  const { output, signal } = context
  return withSession(context, async (session) => {
    await waitForClusterState(session, signal, FIND_DEVICES_MS)
    if (session.status().hardened === true) return output.answer({ hardened: true }, DONE_BEFORE)
    await session.harden({ preview })
    output.answer({ hardened: !preview }, preview ? POSSIBLE : DONE)
  })
}

const POSSIBLE = "This device can harden the cluster."
const DONE = "The devices that refresh vouch for all devices and their keys from now on."
const DONE_BEFORE = "Already hardened: the devices vouch for each other."
