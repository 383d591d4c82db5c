/**
 * What the members tell each other for their standby logins. It is encrypted with the access token.
 * A stored pair may lack it, so each member keeps a copy and restores it.
 */

import type { LoginRequest } from "../oauth/login-request.ts"
import type { Epoch } from "../refresh/types.ts"
import type { GrantFinding } from "../oauth/grant-finding.ts"

export interface LoginNotes {
  /** Absent if the tokens were imported, or an older release made the login. */
  readonly request?: LoginRequest | undefined
  /** What the server does with a second login. It outlives the login. Absent if unknown. */
  readonly finding?: GrantFinding | undefined
}

export interface LoginNotesStore {
  /** Returns the notes for the next token pair of this epoch. */
  known(epoch: Epoch): LoginNotes
  /** Keeps the notes of the newest token pair. */
  learn(epoch: Epoch, notes: LoginNotes): void
}
