/** Tells a client that the server has forgotten from other rejections. */

import type { QuorateError } from "#base/errors"
import { kindOfCode } from "#oauth/servers/refusals"

/**
 * True if the server says that it doesn't know the client any more, so a new one is needed. A proxy
 * that answers 404 says nothing about the client.
 */
export function isClientUnknown({ code, statusCause }: QuorateError): boolean {
  const kind = kindOfCode(statusCause ?? "")
  return code === "CLIENT_REFUSED" && (kind === "client" || kind === "grant")
}
