/**
 * Keeps a profile's member running after the command has ended, so that other devices reach it: as
 * a service of the system, or as a process in the background. Decides which of the two, and waits
 * until the member answers.
 */

import { setTimeout as sleep } from "node:timers/promises"

import { shellWord } from "#base/typed"
import { cliPrefixForProfile } from "#gateway/clients"
import { connectToPrimary } from "#admin/primary"
import { waitUntilLockIsFree } from "#internal/io/machine/lock"
import { openProfileDirectory } from "#internal/io/machine/profile"
import { endBackground, hasBackgroundProcess, startBackground } from "./background.ts"
import { chosenDirectories } from "./files.ts"
import { lastingCommand } from "./lasting-command.ts"
import type { Context } from "../context.ts"
import { canAsk, confirmed } from "../terminal/confirm.ts"
import {
  hasServiceManager,
  installService,
  serviceState,
  stopService,
  uninstallService,
} from "./system.ts"

/**
 * When the member starts again: `always` with the machine, `session` when its user logs in,
 * `background` never, because that process only runs until the machine restarts.
 */
export type MemberRestartMode = "always" | "session" | "background"

/** How long the member may take to start or to end, in ms. A busy machine needs several seconds. */
const STARTING_MS = 30_000
const GREETING_MS = 3_000

export function hasLastingMember(profile: string): boolean {
  return hasBackgroundProcess(profile) || serviceState(profile).running
}

/**
 * Starts the member. Waits until it answers, but no longer than half a minute.
 *
 * @param isInstalled - false lets the member run only until the machine restarts.
 */
export async function startLastingMember(
  { output, profile, signal }: Context,
  isInstalled = true,
): Promise<MemberRestartMode> {
  const installed = isInstalled ? installService(profile) : null
  if (installed?.type === "refused") output.note(`the system cannot start it: ${installed.why}`)
  // The service and the background process need the same lock: only one may run.
  if (installed?.type === "installed") await endBackground(profile)
  else if (!hasBackgroundProcess(profile)) startBackground(profile)
  await started(profile, signal)
  if (installed?.type !== "installed") return "background"
  return installed.always ? "always" : "session"
}

/** Waits until the member answers, but no longer than half a minute. */
async function started(profile: string, signal: AbortSignal): Promise<void> {
  const endsAtMs = performance.now() + STARTING_MS
  while (!(await hasPrimary(profile)) && performance.now() < endsAtMs)
    await sleep(100, undefined, { signal })
}

/** Whether any process runs the member now: the service, an application, or a short command. */
export async function hasPrimary(profile: string): Promise<boolean> {
  const { hostSecret, socket } = openProfileDirectory(profile)
  const contact = await connectToPrimary(socket, GREETING_MS, undefined, hostSecret)
  if (contact.type === "link") contact.link.close()
  return contact.type !== "absent"
}

/** Restarts what keeps running, so that it uses this version of the program. */
export async function restartWithThisVersion(profile: string): Promise<void> {
  if (serviceState(profile).running) installService(profile)
  else if (await endBackground(profile)) startBackground(profile)
}

/**
 * Stops the member during `work`, which needs the profile for itself, and starts it again
 * afterwards.
 */
export async function whileStopped<T>(context: Context, work: () => Promise<T>): Promise<T> {
  const { profile, signal } = context
  const service = serviceState(profile).running
  if (service) stopService(profile)
  else if (!(await endBackground(profile))) return work()
  await waitForPrimaryEnd(profile)
  try {
    return await work()
  } finally {
    if (service) installService(profile)
    else startBackground(profile)
    // Otherwise the command's next step would find that the member doesn't run here.
    await started(profile, signal)
  }
}

/** Stops the member permanently. It no longer starts with the machine. */
export async function disableAutostart(profile: string): Promise<void> {
  const wasService = uninstallService(profile)
  if ((await endBackground(profile)) || wasService) await waitForPrimaryEnd(profile)
}

/** Waits until the primary process has released everything. Its lock comes last. */
async function waitForPrimaryEnd(profile: string): Promise<void> {
  await waitUntilLockIsFree(openProfileDirectory(profile).hostLock, STARTING_MS)
}

/**
 * Returns the line for `crontab -e`. It has whole paths, because cron looks for programs only in
 * /usr/bin and /bin.
 */
function cronLine(profile: string): string {
  const program = lastingCommand([]).map(shellWord).join(" ")
  const command = cliPrefixForProfile(profile).replace("quorate", () => program)
  const variables = chosenDirectories().map(([name, path]) => `${name}=${shellWord(path)} `)
  // In a crontab `%` ends the command.
  return `@reboot ${variables.join("")}${command} up`.replaceAll("%", String.raw`\%`)
}

/** What the user reads at the end of a command. */
export function lastingMemberText(kept: MemberRestartMode, profile: string): string {
  switch (kept) {
    case "always":
      return "quorate runs here from now on, and starts with the machine."
    case "session":
      return "quorate runs here from now on, and starts when you log in to this machine."
    case "background":
      return hasServiceManager()
        ? "quorate runs here until the machine restarts. To start it with the machine: quorate up --yes"
        : `quorate runs here until the machine restarts. This system has no service manager, so run \`quorate up\` again then. Cron can do it: ${cronLine(profile)}`
    default:
      return kept satisfies never
  }
}

/**
 * Offers to keep quorate running, as `up` does, so that both devices go on working after `invite`
 * and `join`.
 *
 * @returns false if the user declined, or can't be asked.
 */
export async function offerLastingMember(context: Context): Promise<boolean> {
  const { output, profile, signal } = context
  if (!canAsk(output)) return false
  const isService = hasServiceManager()
  const how = isService
    ? "Start it with this machine"
    : "Keep it running until the machine restarts"
  const question = `quorate doesn't run here between commands. ${how}, so that your other devices can reach this one?`
  if (!(await confirmed(question, signal, process, true))) return false
  output.note(lastingMemberText(await startLastingMember(context, isService), profile))
  return true
}
