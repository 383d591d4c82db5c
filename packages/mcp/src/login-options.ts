/** What a login to a remote server is told. */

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
   * True if the user has asked for this login. It is then made whenever the status advises one.
   * A bridge must open no page while the server may just be down.
   */
  readonly isRequested?: boolean | undefined
}
