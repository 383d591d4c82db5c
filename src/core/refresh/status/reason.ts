/** Groups the causes of a stage by what they mean for the user. */

import type { StatusMeaning } from "../../oauth/answers/http-status.ts"
import { textOfKind } from "../../oauth/servers/refusals.ts"
import type { RefusalReason } from "../../oauth/types.ts"
import { parseCause } from "../causes.ts"
import type { Stage } from "./status.ts"
import type { Reason } from "./texts.ts"

/**
 * Returns which sentence a cause gets. In the stage `relogin`, an error code of the server always
 * means that it has revoked the login.
 */
export function reasonOf(stage: Stage, code: string): Reason {
  const cause = parseCause(code)
  if (cause.type === "own") return cause.group
  if (cause.type === "target-refused") return "transient"
  if (cause.type === "refusal") return REASON_OF_REFUSAL[cause.reason]
  if (stage === "relogin") return "login_ended"
  switch (cause.type) {
    case "http-status":
      return REASON_OF_STATUS[cause.meaning]
    case "server-error":
      return textOfKind(cause.kind)
    case "certificate":
      return cause.problem
    case "system-error":
      return "unreachable"
    case "unknown":
      return "other"
  }
}

const REASON_OF_REFUSAL: Readonly<Record<RefusalReason, Reason>> = {
  place: "refused_here",
  early: "refused_early",
  unclear: "unclear_refusal",
}

const REASON_OF_STATUS: Readonly<Record<StatusMeaning, Reason>> = {
  // This is a 200 with an error in its body. See `core/oauth/answers/outcome.ts`.
  success: "unclear_refusal",
  conflict: "conflict",
  busy: "busy",
  "not-there": "not_there",
  refused: "unclear_refusal",
  forbidden: "unclear_refusal",
  "unclear-refusal": "unclear_refusal",
  "server-failed": "server_failed",
  redirected: "redirected",
  misunderstood: "misunderstood",
}
