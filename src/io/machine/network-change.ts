/**
 * Notices when this machine gets other addresses, for instance from another Wi-Fi, a cable or a
 * VPN. Its connections are dead then, but neither end would notice while they are idle. One of the
 * system's programs does the waiting, so this costs next to nothing until an address changes.
 *
 * Windows has no program that reports this at a reasonable cost. There a member only notices a dead
 * connection when it sends something.
 */

import { externalAddresses } from "./interfaces.ts"
import { spawnLineListener, scriptUntilParentExits } from "./system-tool.ts"

const PROGRAMS: Partial<Record<NodeJS.Platform, string>> = {
  linux: "ip monitor address",
  darwin: "route -n monitor",
}
/**
 * Wait this long for further changes, in ms. The old address disappears before the new one is
 * there, and some addresses come in pairs.
 */
const SETTLED_MS = 300

/** @returns a function that ends the watch. */
export function onNetworkChange(moved: () => void): () => void {
  const program = PROGRAMS[process.platform]
  if (program === undefined) return () => {}
  let addresses = addressesAsText()
  let timer: NodeJS.Timeout | undefined
  const look = (): void => {
    const now = addressesAsText()
    // The program also reports when a router confirms the same addresses, which happens every few
    // minutes.
    if (now === addresses) return
    addresses = now
    if (now !== "") moved()
  }
  const listener = spawnLineListener("sh", ["-c", scriptUntilParentExits(program)], {
    heard: () => {
      clearTimeout(timer)
      timer = setTimeout(look, SETTLED_MS).unref()
    },
  })
  return () => {
    clearTimeout(timer)
    listener.end()
  }
}

function addressesAsText(): string {
  return externalAddresses()
    .map(({ address }) => address)
    .toSorted()
    .join(" ")
}
