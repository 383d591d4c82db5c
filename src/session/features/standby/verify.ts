/**
 * Refreshes the shared login right after a standby login was made. If the server has revoked it,
 * that is proof of a single grant, and the user learns it now instead of at the next refresh.
 */

import { serverOfSettings } from "../../../core/oauth/servers/find.ts"
import { waitUntil } from "../status/wait-for-status.ts"
import { compareLoginsAndSaveFinding } from "../../profile/standby/findings.ts"
import type { StandbyOptions } from "./login.ts"

/** How long the user waits for that refresh at most, in ms. */
const REFRESH_MS = 10_000
/** A login counts as working for this long after its access token has expired, in ms. */
const RECENT_MS = 3_600_000

/** Does nothing without a quorum, or if the outcome is known. */
export async function verifySharedLogin(
  { clock, shared, store }: StandbyOptions,
  signal: AbortSignal,
): Promise<void> {
  const [token, settings, before] = [shared.token(), shared.provider(), shared.status()]
  const id = store.readBinding()?.id
  if (id == null || token === null || settings === null || before.members.length < 2) return
  const { refreshWindowSeconds, secondLogin } = serverOfSettings(token.client ?? settings) ?? {}
  const isKnown = secondLogin === "independent" || store.readFinding()?.type === "coexist"
  if (isKnown || refreshWindowSeconds !== undefined) return
  if (!before.quorum || before.stage === "relogin") return
  // Imported tokens may have been invalid from the start, and an idle login may have ended since.
  const isProven = token.isOwn === true || token.generation > 1
  const hasWorked = isProven && clock.uptimeMs() < token.endsAtUptimeMs + RECENT_MS
  const { epoch, generation } = token
  shared.demand({ epoch, generation, force: true })
  await waitUntil(shared, signal, REFRESH_MS, (now) => {
    return now.generation !== generation || now.stage === "relogin" || !now.quorum
  })
  const logins = {
    shared: await store.readSharedLogin(),
    standby: await store.readStandbyLogin(id),
  }
  compareLoginsAndSaveFinding(store, logins, hasWorked)
}
