/** `witness`: makes a git repository or a bucket the third voter, and says what is left to do. */

import { QuorateError, quotedNames } from "#base/errors"
import { describeStorageProblem } from "#plugin/status"
import { isStorageWitness } from "#admin/members"
import type { ClusterStatus } from "#api/types"
import { waitUntil } from "#plugin/wait"
import type { Context } from "../../context.ts"
import { waitForClusterState, withSession } from "../../with-session.ts"
import { setUpStorage } from "./storage-setup.ts"

/** The admission and the changes of the voters take several writes to the storage. */
const SETUP_MS = 60_000

const WARNING =
  "Never restore the storage from a backup, and don't mirror it. If a device can't notice that it went back, the device may reuse a refresh token, and the server then revokes the login."

export async function witness(context: Context, url: string): Promise<void> {
  const { output, signal } = context
  await withSession(context, async (session) => {
    await waitForClusterState(session, signal)
    await setUpStorage(context, url, () => session.setWitnessStorage(url))
    if (!(await waitUntil(session, signal, SETUP_MS, isSetUp))) throw unfinished(session.status())
    const status = session.status()
    const voters = status.members.filter(({ role }) => role === "voter").map(({ name }) => name)
    output.answer({ witness: true, voters }, [...nextSteps(status), WARNING].join("\n"))
  })
}

function isSetUp({ leader, members, storageWitness }: ClusterStatus): boolean {
  if (storageWitness !== "ok") return false
  const voters = members.filter(({ role }) => role === "voter")
  const isPinned = voters.length === 3 && voters.some(({ id }) => isStorageWitness(id))
  if (isPinned) return true
  // The witness gets its vote when there are two devices, from a leader that has the URL.
  const isLedElsewhere = members.some(
    ({ id, self }) => id === leader && !self && !isStorageWitness(id),
  )
  return isLedElsewhere || members.filter(({ capability }) => capability === "full").length < 2
}

function nextSteps({ members }: ClusterStatus): readonly string[] {
  const others = members.filter(({ capability, self }) => capability === "full" && !self)
  if (others.length === 0)
    return ["The storage is ready. Invite a second device, and run the same command there."]
  return [
    `This device now uses the storage witness. If you haven't yet, run the same command on ${quotedNames(others)}.`,
    others.length === 1
      ? "Each of the two devices then refreshes without the other."
      : "Only the two devices that `quorate devices` lists as voters refresh alone. The others have to reach one of them.",
  ]
}

function unfinished({ storageWitness = "pending" }: ClusterStatus): QuorateError {
  const [cause, hint] = describeStorageProblem(storageWitness === "ok" ? "pending" : storageWitness)
  const message = `the URL is saved, but the storage witness doesn't work yet: ${cause}`
  return new QuorateError("NO_QUORUM", "retryable", message, { hint })
}
