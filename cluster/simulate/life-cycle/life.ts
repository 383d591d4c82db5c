/** Runs one sequence, in a thread on which `system/install.ts` has been loaded. */

import { mkdtempSync, rmSync } from "node:fs"
import { join } from "node:path"

import { refreshTokenOf } from "../world/server.ts"
import { Computer } from "./computer.ts"
import { linkAll } from "./ending.ts"
import { Violation } from "./judge.ts"
import { isSetting, type Lived, type Sequence } from "./sequences.ts"
import { takeStep } from "./steps.ts"
import { Surroundings } from "./surroundings.ts"
import { User } from "./user.ts"

/** @param scratch a folder for the profiles. */
export async function live(words: Sequence, scratch: string, isTraced: boolean): Promise<Lived> {
  const trace: string[] = []
  const crashes: unknown[] = []
  const crashed = (error: unknown): void => void crashes.push(error)
  const seed = Number(words.find((word) => word.startsWith("seed "))?.split(" ")[1] ?? 1)
  const habits = {
    namesSubject: words.includes("subjects"),
    hasOneGrant: words.includes("one grant"),
  }
  const around = new Surroundings(seed, habits, crashed)
  const note = (line: string): void => {
    if (isTraced) trace.push(`${(around.scheduler.nowMs / 1_000).toFixed(1)} ${line}`)
  }
  const folder = mkdtempSync(join(scratch, "life-"))
  const length = words.includes("three computers") ? 3 : 2
  const computers = Array.from({ length }, () => new Computer(around, folder))
  const user = new User(around, computers, note)
  let situation: string | null = null
  let violation: string | null = null
  process.on("unhandledRejection", crashed)
  try {
    for (const step of [...firstSteps(words, length), ...words.filter((one) => !isSetting(one))]) {
      note(`-- ${step}`)
      await takeStep(user, step)
    }
    situation = situationOf(user)
    note("-- the user links all")
    await linkAll(user)
  } catch (error) {
    if (error instanceof Violation) violation = error.message
    else crashed(error)
  } finally {
    process.off("unhandledRejection", crashed)
    for (const computer of computers) computer.kill()
    await around.runUntil(() => computers.every(({ isOpen }) => !isOpen), 1_000).catch(crashed)
    rmSync(folder, { recursive: true, force: true })
  }
  const [crash] = crashes
  if (crashes.length > 0)
    violation = `rule 6: an exception has escaped: ${crash instanceof Error ? crash.stack : String(crash)}`
  return { violation, situation, trace }
}

function firstSteps(words: Sequence, computers: number): Sequence {
  const links = ["m0 links m1", "m0 links m2"].slice(0, computers - 1)
  return ["m0 logs in as ada", ...links.slice(0, words.includes("last one new") ? -1 : undefined)]
}

/** What the user and the server can see, without any numbering. */
function situationOf(user: User): string {
  const { around, computers, judge } = user
  const grants = computers.map((one) => judge.grantOf(one))
  const views = computers.map((computer, at) => {
    const seen = [computer.machine.isOnline, grants[at] && grants.indexOf(grants[at])]
    if (!computer.isOpen) return seen
    const { banner, devices } = computer.screen
    const { accessToken } = computer
    const isCurrent = accessToken && around.provider.server.isCurrent(refreshTokenOf(accessToken))
    const isRevoking = computer.read((session) => session.status().unendedSince !== undefined)
    return [
      seen,
      isRevoking,
      isCurrent,
      banner.title,
      banner.text,
      banner.advice?.code,
      devices.map(({ name }) => name),
    ]
  })
  return JSON.stringify([views, around.areTogether, around.storageCallMs, around.provider.account])
}
