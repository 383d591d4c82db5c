/** What a login to a remote server is told. */

import type { QuorateError } from "#base/errors"
import type { KeyLocation } from "#base/key-location"
import type { LoginOptions } from "#api/types"
import type { ServerHints } from "./find-login.ts"
import type { RedirectChoice } from "./remote-name.ts"
import type { LoginRequirements } from "./shared-login.ts"

export interface RemoteLoginOptions extends RedirectChoice, ServerHints, LoginRequirements {
  /** More client metadata for the registration (RFC 7591). */
  readonly metadata?: Readonly<Record<string, unknown>> | undefined
  /**
   * Either in the browser, or with a code on another device.
   *
   * @defaultValue the browser if there is a display
   */
  readonly way?: "browser" | "device" | undefined
  readonly openBrowser?: LoginOptions["openBrowser"]
  /** Where the key of a new profile is kept, as in `SessionOptions.key`. */
  readonly key?: KeyLocation | undefined
  /**
   * True if the user has asked for this login, which then replaces one that works. A bridge opens
   * no page while it has a login.
   */
  readonly isRequested?: boolean | undefined
  /** Returns what the programs that wait for this login should advise after it has failed. */
  readonly remedyFor?: ((error: QuorateError) => string | null) | undefined
}
