import type { RefreshSenderOptions } from "../../../src/member/refresh/send.ts"

/**
 * Returns a sender's options from the few parts that a test needs. Its gate sees a running member
 * without peers, unless `gate` says otherwise.
 */
export function senderOptions(
  parts: object,
  resultBuilder: object,
  gate: object = {},
): RefreshSenderOptions {
  const alone = {
    fallback: "proof",
    hasLeader: () => false,
    hasStandby: () => false,
    isLoggedOut: () => false,
    isOver: () => false,
    oldDisk: { holds: () => false },
    peerCheck: { knowledge: () => "nothing-newer" },
  }
  return {
    ...parts,
    resultBuilder,
    gate: { ...parts, ...alone, ...gate },
  } as unknown as RefreshSenderOptions
}
