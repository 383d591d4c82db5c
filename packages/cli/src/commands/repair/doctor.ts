/**
 * `doctor`: looks for faults, and continues after each. Decides what is checked, and which checks
 * are skipped because something else is broken.
 */

import { programsCheck, programStates } from "../../adopted-programs.ts"
import type { Context } from "../../context.ts"
import { raceWithAbort } from "#system/keep-alive"
import { type Check, printChecks } from "../../doctor/check.ts"
import { checkDisk } from "../../doctor/disk.ts"
import { checkPrimary, checkService } from "../../doctor/primary.ts"
import { checkLifetimes, checkMembers } from "../../doctor/login.ts"
import { checkServer } from "../../doctor/server.ts"
import { checkStore } from "../../terminal/store-status.ts"

export async function doctor(context: Context): Promise<void> {
  printChecks(context.output, await raceWithAbort(findings(context), context.signal))
}

async function findings(context: Context): Promise<readonly Check[]> {
  if (context.store !== undefined) return checkStore(context.store)
  const { checks, directory, inspected } = await checkDisk(context.profile)
  if (directory === null) return checks
  const primary = await checkPrimary(directory)
  if (inspected === null) return [...checks, primary.check]
  const { declaredPolicy, format, lifetimes, provider } = inspected
  const [programs, server, members] = await Promise.all([
    programStates(context.profile),
    provider === null ? [] : checkServer(provider, format, declaredPolicy),
    primary.answers ? checkMembers(context) : [],
  ])
  return [
    ...checks,
    primary.check,
    ...checkService(context.profile),
    ...server,
    ...checkLifetimes(lifetimes),
    ...members,
    ...programsCheck(context.profile, programs),
  ]
}
