/**
 * Extends the advice for an untrusted certificate. Node has one code for a certificate that comes
 * without its issuer's, whether that is a public intermediate or an organisation's own authority.
 */

import { originalCause } from "../refresh/causes.ts"
import { pageTexts } from "./texts.ts"

const EN =
  "The server may have left out an intermediate certificate, which its administrator must add. "
const ZH = "服务器可能没有发送中间证书，这需要其管理员补上。"

/** An application's own text stays as it is, because its language isn't known. */
export function withMissingIntermediate(
  action: string | null,
  cause: string | null,
): string | null {
  if (originalCause(cause ?? "") !== "UNABLE_TO_VERIFY_LEAF_SIGNATURE") return action
  if (action === pageTexts("en").actions.untrusted) return EN + action
  return action === pageTexts("zh-CN").actions.untrusted ? ZH + action : action
}
