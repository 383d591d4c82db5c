/** The option `account` of `session.for`, which keeps other accounts' tokens from a caller. */

import { type ClusterMarks, isSameAccount, ofAccount } from "../../../io/http/same-account.ts"
import { wrongOptions } from "../../contracts/check-options.ts"
import type { TargetSession } from "../../contracts/types.ts"

export type TokenView = Omit<TargetSession, "fetch">

/**
 * An `account` that is undefined is invalid too, so that the check is never silently off.
 *
 * @throws QuorateError `INVALID_OPTIONS`.
 */
export function viewOfAccount(view: TokenView, account: unknown, marks: ClusterMarks): TokenView {
  if (typeof account !== "object" || account === null || !namesAccount(account, marks))
    throw wrongOptions("account: must be a token of this session, or have `issuer` and `subject`")
  return {
    getToken: async (options) => ofAccount(account, await view.getToken(options)),
    peekToken: () => ofAccount(account, view.peekToken()),
    subscribe: (listener) =>
      view.subscribe((event) => {
        const isOther =
          event.type === "token" && event.token && !isSameAccount(account, event.token)
        listener(isOther ? { type: "token", token: null } : event)
      }),
  }
}

function namesAccount(account: { readonly subject?: unknown }, marks: ClusterMarks): boolean {
  return (typeof account.subject === "string" && account.subject !== "") || marks.hasMarked(account)
}
