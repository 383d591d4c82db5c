import { type MemberRelease, TODAY } from "../../cluster/simulate/world/member-release.ts"
import type { Transport } from "../../src/core/ports/transport.ts"

/** Today's release, except that the messages for which `isLost` returns true are never sent. */
export function losing(isLost: (...sent: Parameters<Transport["send"]>) => boolean): MemberRelease {
  return {
    ...TODAY,
    coordinator(options) {
      const send: Transport["send"] = (to, message) => {
        if (!isLost(to, message)) options.transport.send(to, message)
      }
      return TODAY.coordinator({ ...options, transport: { ...options.transport, send } })
    },
  }
}
