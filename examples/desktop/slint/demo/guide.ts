/** Suggests the next step of the demo, from what the running devices report. */

import type { ClusterStatus } from "quorate"

import type { Device } from "./device.ts"

export interface Hint {
  readonly title: string
  readonly text: string
}

const hint = (title: string, text: string): Hint => ({ title, text })

/** True while all devices wait for their first login. */
export function areAllNew(devices: readonly Device[]): boolean {
  return devices.every(
    ({ state }) => state?.task === null && state.status?.cause === "never_logged_in",
  )
}

export function hintFor(devices: readonly Device[]): Hint {
  if (devices.every(({ life }) => life !== "running"))
    return hint("Reopen the devices", "Each one keeps its files until you close this window.")
  if (devices.some(({ state }) => state?.task === "login" || state?.task === "standby"))
    return hint(
      "Logging in",
      "The demo completes the test server's login page, in place of a browser.",
    )
  const statuses = devices.flatMap(({ state }) => state?.status ?? [])
  const members = statuses.filter(hasLogin).toSorted((a, b) => b.members.length - a.members.length)
  const [first] = members
  if (first === undefined)
    return hint("Log in on one device", "Each window is a separate process with its own files.")
  if (members.some(({ standby }) => standby === "active"))
    return hint("Reopen another device", "Then this one returns to the shared login.")
  if (members.some(({ standby }) => standby === "needed"))
    return hint("Log in on the remaining device", "With a standby login, it works on its own.")
  if (!members.some(({ quorum }) => quorum))
    return hint(
      "Call the API after the token has expired",
      "A device that is cut off from the others doesn't risk the shared login.",
    )
  if (first.members.length < devices.length)
    return hint(
      "Add the other devices",
      "Choose “Add a device”, and enter its code in another window.",
    )
  if (members.length === 1)
    return hint(
      "Reopen the other devices",
      "They left the login to this one, so it continues alone.",
    )
  if (members.length < devices.length)
    return hint(
      "Crash a second device",
      "Two devices keep the login fresh. See what one does alone.",
    )
  return first.irreplaceable?.length === 0
    ? hint(
        "Crash the device that refreshed last",
        "Another one takes over, and nobody has to log in again.",
      )
    : hint("Wait a moment", "The devices are getting ready to stand in for each other.")
}

function hasLogin({ cause, stage }: ClusterStatus): boolean {
  return stage !== "relogin" && cause !== "starting"
}
