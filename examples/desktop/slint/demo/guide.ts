/** Suggests the next step of the demo, from what the running devices report. */

import type { ClusterStatus } from "quorate"

import type { Device } from "./device.ts"

export type Seen = Pick<Device, "lastToken" | "life" | "name" | "state">

export interface Hint {
  readonly title: string
  readonly text: string
  /** The label of the button that takes the step. Empty if there is none. */
  readonly button: string
  /** The name of the device that the button crashes. Otherwise it sets up all devices. */
  readonly crashes?: string
}

const hint = (title: string, text: string, button = ""): Hint => ({ title, text, button })

export const SETTING_UP: Hint = hint(
  "Setting up",
  "The first device logs in, and invites the other two with a ticket each.",
)
const SET_UP = "Set up all three"

export function hintFor(devices: readonly Seen[]): Hint {
  const down = devices.filter(({ life }) => life !== "running")
  if (down.length === devices.length)
    return hint("Reopen the devices", "Each one keeps its files until you close this window.")
  if (devices.some(({ state }) => state?.task === "login" || state?.task === "standby-login"))
    return hint(
      "Logging in",
      "The demo completes the test server's login page, in place of a browser.",
    )
  const statuses = devices.flatMap(({ state }) => state?.status ?? [])
  const members = statuses.filter(hasLogin).toSorted((a, b) => b.members.length - a.members.length)
  const [first] = members
  if (first === undefined)
    return hint(
      "Log in on one device",
      "Each window is a separate process with its own files.",
      SET_UP,
    )
  if (first.members.length < devices.length)
    return members.length > first.members.length
      ? hint("These are separate logins", "To join another device's login, sign out first.", SET_UP)
      : hint(
          "Add the other devices",
          "Choose “Add a device”, and paste its ticket in another window.",
          SET_UP,
        )
  const [gone] = down
  if (gone === undefined) return withAllRunning(devices, members)
  if (members.some(({ standby }) => standby === "active"))
    return hint("Reopen another device", "Then this one returns to the shared login.")
  const committing = down.find((one) => one.life === "crashed" && refreshesAfterCrash(one, devices))
  if (committing !== undefined)
    return hint(
      `${committing.name} crashed during its refresh`,
      "Its background process comes online, hands the new token to the others, and exits.",
    )
  return down.length === 1 ? afterFailure(gone, devices, first) : withOneLeft(first)
}

function withAllRunning(devices: readonly Seen[], members: readonly ClusterStatus[]): Hint {
  const safe = members.filter(({ irreplaceable, quorum }) => quorum && irreplaceable?.length === 0)
  if (safe.length < devices.length || safe.some(({ stage }) => stage === "connecting"))
    return hint(
      "Wait until all three are green",
      "The devices are getting ready to stand in for each other.",
    )
  const leader = safe[0]?.members.find(({ id }) => id === safe[0]?.leader)?.name ?? ""
  const [crashes = leader] = devices.flatMap(({ state }) => state?.refreshedBy ?? [])
  const text = "Another one takes over, and nobody has to log in again."
  return { ...hint("Crash the device that refreshes", text, `Crash ${crashes}`), crashes }
}

function afterFailure(gone: Seen, devices: readonly Seen[], status: ClusterStatus): Hint {
  // An election is silent, and has neither of these.
  if (!status.quorum && (status.stopsAt !== undefined || status.stage === "connecting"))
    return hint(
      `Reopen ${gone.name}`,
      "It stopped before the others were ready to stand in for it.",
    )
  const successor = refresherAfter(gone, devices)
  if (successor === null || successor === gone.name)
    return hint(
      `${gone.name} is gone`,
      "Watch the countdown: another device refreshes before the token expires.",
    )
  return hint(
    `${successor} took over`,
    `It got token ${status.generation} with no new login. Now reopen ${gone.name}, or crash a second device.`,
  )
}

function withOneLeft({ quorum, standby }: ClusterStatus): Hint {
  if (standby === "needed")
    return hint(
      "Log in on the remaining device",
      "With a standby login, it works on its own. Or reopen another one.",
    )
  return quorum
    ? hint("Reopen the other devices", "They left the login to this one, so it continues alone.")
    : hint(
        "Call the API after the token has expired",
        "A device that is cut off from the others doesn't risk the shared login.",
      )
}

/** The name of the device that has brought a token since `gone` stopped. */
function refresherAfter(gone: Seen, devices: readonly Seen[]): string | null {
  const newer = devices.filter(({ lastToken }) => lastToken > gone.lastToken)
  return newer.flatMap(({ state }) => state?.refreshedBy ?? [])[0] ?? null
}

/** The refresh worker outlives its application, and the others see it as that device. */
function refreshesAfterCrash(gone: Seen, devices: readonly Seen[]): boolean {
  const statuses = devices
    .flatMap(({ state }) => state?.status ?? [])
    .filter(({ quorum, stage }) => quorum || stage === "refreshing")
  const holdsLock = statuses.some(({ holder, members }) =>
    members.some(({ id, name }) => id === holder && name === gone.name),
  )
  return holdsLock || (statuses.length > 0 && refresherAfter(gone, devices) === gone.name)
}

function hasLogin({ expiresAt, stage }: ClusterStatus): boolean {
  return stage !== "relogin" && expiresAt !== null
}
