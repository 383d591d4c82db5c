/** Records what the server does with a second login. `core/standby/second-login.ts` decides. */

import { tryOrNull } from "../../../core/base/errors.ts"
import type { GrantFinding } from "../../../core/oauth/grant-finding.ts"
import { inferSecondLoginFinding, supersedes } from "../../../core/standby/second-login.ts"
import { isOtherAccount, isOtherClient } from "./matching.ts"
import type { FindingStore, SavedLogin } from "./types.ts"

/** If the disk is full the finding is lost, which costs no more than a warning. */
export function keepFinding(store: FindingStore, finding: GrantFinding): void {
  tryOrNull(() => supersedes(finding, store.readFinding()) && store.writeFinding(finding))
}

/** @param isImmediate see `Observation`. */
export function compareLoginsAndSaveFinding(
  store: FindingStore,
  { shared, standby }: { readonly shared: SavedLogin | null; readonly standby: SavedLogin | null },
  isImmediate = false,
): void {
  const span = standby?.history.at(-1)
  if (!shared || !standby || !span || isOtherAccount(shared, standby)) return
  if (isOtherClient(shared, standby)) return
  const finding = inferSecondLoginFinding({ shared: shared.history, standby: span, isImmediate })
  if (finding !== null) keepFinding(store, finding)
}
