/**
 * `devices`, also called `members`: lists the devices that share the login, as this device sees
 * them.
 */

import { fingerprint, publicKeyFromMemberId } from "#admin/members"
import { memberJson } from "#plugin/json"
import type { Context } from "../../context.ts"
import { devicesText } from "../../terminal/status-text.ts"
import { waitForClusterState, withSession } from "../../with-session.ts"
import { lookOf } from "./status.ts"

export async function devices(context: Context): Promise<void> {
  const { output, signal } = context
  await withSession(context, async (session) => {
    await waitForClusterState(session, signal)
    const status = session.status()
    const text = devicesText(status, {
      ...lookOf(context),
      fingerprintOf: (id) => fingerprint(publicKeyFromMemberId(id)),
    })
    // Print now, because closing the session may have to wait for a refresh.
    output.answer({ leader: status.leader, members: status.members.map(memberJson) }, text)
  })
}
