/**
 * The hello of `/quorate/1`. A peer that speaks only this protocol ends the connection when it gets
 * an unknown field.
 *
 * Last release that needs this: 0.1.0.
 */

import type { PeerRelease } from "../../../core/ports/transport.ts"
import type { Greeting, Hello } from "../../wire/messages.ts"

/** The only release that knows just `/quorate/1`. Its hello doesn't contain a release. */
export const FIRST_RELEASE: PeerRelease = { release: "0.1.0", level: 0 }

/** Leaves only the fields that 0.1.0 knows. */
export function helloForFirstRelease(hello: Greeting): Hello {
  const { addresses, clusterId, genesis, member, name, relays, version } = hello
  return { version, clusterId, member, name, genesis, addresses, relays }
}
