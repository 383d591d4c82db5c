// @module-tag long

// Profiles that are restored from a backup although their login has continued. Their refresh tokens
// were used long ago.

import { existsSync, globSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { expect, test } from "vitest"

import { endProcess, refreshWorkersOf } from "../../../cluster/processes.ts"
import { tryOrNull } from "../../../src/core/base/errors.ts"
import { copyProfile } from "../../helpers/folders.ts"
import { deskAndPhone } from "./devices.ts"
import { lab, type Lab, type Running } from "./quorate.ts"

/** All devices of a test share this folder of its home, and those that are running write to it. */
const NOTES = ".local/state/quorate-notes"

/** Returns the paths of the notes about one profile, which must not be running. */
function notesAbout(profile: string): readonly string[] {
  const paths = globSync(join(homedir(), NOTES, "*")).filter((path) =>
    tryOrNull(() => readFileSync(path, "utf8").includes(join(profile, "state.db"))),
  )
  expect(paths).not.toEqual([])
  return paths
}

/** The index of the last entry on the profile's disk. */
function lastIndexOf(profile: string): number {
  const db = new DatabaseSync(join(profile, "state.db"), { readOnly: true, timeout: 5_000 })
  try {
    const positions = "SELECT position FROM log UNION SELECT position FROM snapshot"
    return Number(db.prepare(`SELECT max(position) AS last FROM (${positions})`).get()?.["last"])
  } finally {
    db.close()
  }
}

function deleteNotesAbout(profile: string): void {
  for (const path of notesAbout(profile)) rmSync(path)
}

/**
 * Ends a device as a power failure would. A refresh worker that survived would open the profile,
 * and might start a committer in it, while the test replaces it.
 */
async function kill(host: Running): Promise<void> {
  host.process.kill("SIGSTOP")
  for (const { pid } of refreshWorkersOf(host.process.pid)) endProcess(pid)
  host.process.kill("SIGKILL")
  await host.ended
}

/**
 * Copies a folder as a backup would, as the disk has it at one moment. The folder that is replaced
 * is moved away, because a refresh worker that was just killed may still finish a write.
 */
function copyFolder(from: string, to: string): void {
  if (existsSync(to)) renameSync(to, `${to}.replaced`)
  copyProfile(from, to)
}

async function startPrimary(one: Lab, ...at: readonly string[]): Promise<Running> {
  const host = one.start("run", "--json", ...at)
  await host.prints(/"event":"started"/)
  return host
}

const UNHARMED = { tokensSentTwice: 0, familiesRevoked: 0 }

test.each(["its note", "the other device"])(
  "a restored device that decided alone learns of its state from %s, sends no old refresh token, and the login continues",
  { tags: "full" },
  async (teller) => {
    const one = await lab()
    const { desk, phone } = await deskAndPhone(one)
    const [, profile] = desk.at
    const backup = join(one.directory, "backup")
    await kill(desk.host)
    copyFolder(profile, backup)
    const later = await startPrimary(one, ...desk.at)
    for (const generation of [2, 3])
      expect((await one.json("token", "--force", ...desk.at)).value).toMatchObject({ generation })
    await expect
      .poll(async () => (await one.json("token", ...phone.at)).value)
      .toMatchObject({ generation: 3 })
    await kill(later)
    copyFolder(backup, profile)
    if (teller !== "its note") deleteNotesAbout(profile)

    expect((await one.run("token", "--force", "--timeout", "5", ...desk.at)).code).not.toBe(0)
    expect(one.server.counters()).toMatchObject({ posts: 2, ...UNHARMED })
    await startPrimary(one, ...desk.at)
    expect((await one.json("recover", "--yes", ...phone.at)).value).toMatchObject({
      recovered: true,
    })

    expect((await one.json("token", "--force", ...phone.at)).value).toMatchObject({ generation: 4 })
    await expect
      .poll(async () => (await one.json("token", ...desk.at)).value)
      .toMatchObject({ generation: 4 })
    expect(one.server.counters()).toMatchObject({ posts: 3, ...UNHARMED })
  },
)

// If the machine that decides loses its power, its log tells it that the other one took its place.
test.each(["SIGTERM", "SIGKILL"] as const)(
  "a machine whose copied disk is in use elsewhere is shut out and says why, after %s",
  { tags: "full" },
  async (signal) => {
    const one = await lab()
    await one.loggedIn()
    const first = await startPrimary(one)
    const phone = ["--profile", join(one.directory, "phone")]
    const { value } = await one.json("invite")
    await one.run("join", String(value["ticket"]), "--name", "phone", ...phone)
    await startPrimary(one, ...phone)
    first.process.kill(signal)
    await first.ended
    const copy = join(one.directory, "copy")
    copyFolder(one.profile, copy)

    await startPrimary(one)
    await startPrimary(one, "--profile", copy)

    await expect
      .poll(async () => (await one.json("status")).value, { timeout: 200_000, interval: 1_000 })
      .toMatchObject({ cause: "removed", copied: true })
    expect(one.server.counters()).toMatchObject(UNHARMED)
  },
)

test.each(["its profile", "its home folder, with the notes about the profile,"])(
  "if a backup is older than the other devices and %s comes back, the restored device sends no old refresh token, and the others can continue",
  async (what) => {
    const one = await lab()
    await one.loggedIn()
    const backup = join(one.directory, "backup")
    copyFolder(one.profile, backup)
    const notes = notesAbout(one.profile).map((path) => [path, readFileSync(path)] as const)
    const first = await startPrimary(one)
    const others: (readonly string[])[] = []
    for (const name of ["phone", "desk"]) {
      const at = ["--profile", join(one.directory, name)]
      const { value } = await one.json("invite")
      await one.run("join", String(value["ticket"]), "--name", name, ...at)
      await startPrimary(one, ...at)
      others.push(at)
    }
    expect((await one.json("token", "--force")).value).toMatchObject({ generation: 2 })
    for (const at of others) {
      await expect
        .poll(async () => (await one.json("token", ...at)).value)
        .toMatchObject({ generation: 2 })
    }
    await kill(first)
    copyFolder(backup, one.profile)
    if (what !== "its profile") {
      deleteNotesAbout(one.profile)
      for (const [path, bytes] of notes) writeFileSync(path, bytes, { mode: 0o600 })
    }

    expect((await one.run("token", "--force", "--timeout", "5")).code).not.toBe(0)
    const [phone = [], desk = []] = others
    // If the leader's last entry has reached only the desk, the phone sends the user there.
    const [ofPhone = 0, ofDesk = 0] = ["phone", "desk"].map((name) =>
      lastIndexOf(join(one.directory, name)),
    )
    const isDeskAhead = ofDesk > ofPhone
    const onPhone = (await one.json("recover", "--yes", ...phone)).value
    expect(JSON.stringify(onPhone).includes("has newer data")).toBe(isDeskAhead)
    const [best, other] = isDeskAhead ? [desk, phone] : [phone, desk]
    const recovery = isDeskAhead ? (await one.json("recover", "--yes", ...desk)).value : onPhone
    expect(recovery).toMatchObject({ recovered: true })
    expect((await one.json("token", "--force", ...best)).value).toMatchObject({ generation: 3 })
    await expect
      .poll(async () => (await one.json("token", ...other)).value)
      .toMatchObject({ generation: 3 })
    expect(one.server.counters()).toMatchObject({ posts: 2, ...UNHARMED })
  },
)

test(
  "if a backup is older than the only other device, that device finds the restored one after `recover`, and both continue",
  { tags: "full" },
  async () => {
    const one = await lab()
    await one.loggedIn()
    const backup = join(one.directory, "backup")
    copyFolder(one.profile, backup)
    const first = await startPrimary(one)
    const phone = ["--profile", join(one.directory, "phone")]
    const { value } = await one.json("invite")
    await one.run("join", String(value["ticket"]), "--name", "phone", ...phone)
    await startPrimary(one, ...phone)
    expect((await one.json("token", "--force")).value).toMatchObject({ generation: 2 })
    await expect
      .poll(async () => (await one.json("token", ...phone)).value)
      .toMatchObject({ generation: 2 })
    await kill(first)
    copyFolder(backup, one.profile)
    await startPrimary(one)

    expect((await one.json("recover", "--yes", ...phone)).value).toMatchObject({ recovered: true })

    await expect
      .poll(async () => (await one.json("token")).value, { timeout: 90_000 })
      .toMatchObject({ generation: 2 })
    expect(one.server.counters()).toMatchObject({ posts: 1, ...UNHARMED })
  },
)

test.runIf(process.platform === "linux")(
  "a device that was only moved names the commands that help, and goes on after one question of `up`",
  async () => {
    const one = await lab()
    await one.loggedInWith("--listen", "127.0.0.2:0")
    copyFolder(one.profile, join(one.directory, "moved"))
    rmSync(one.profile, { recursive: true })
    deleteNotesAbout(one.profile)
    const at = ["--profile", join(one.directory, "moved")]
    // In this process `up` can't start it.
    await one.start("run", "--background", "--json", ...at).prints(/"event":"started"/)

    expect((await one.run("token", "--force", "--timeout", "1", ...at)).code).not.toBe(0)
    const { stdout } = await one.run("status", ...at)
    expect(stdout).toMatch(/quorate takeover[^]*quorate login/)
    expect((await one.startHere([() => "y"], "up", ...at).ended).stderr).toContain(
      "nothing was sent",
    )
    expect(one.server.counters()).toMatchObject({ posts: 0 })
    const { stderr } = await one.startHere([() => "n"], "up", ...at).ended

    expect(stderr).toMatch(/used the login after \d{4}-\d\d-\d\d \d\d:\d\d/)
    // The old access token is still valid, and another process may read it for a moment.
    await expect
      .poll(async () => (await one.json("token", ...at)).value)
      .toMatchObject({ generation: 2 })
    expect(one.server.counters()).toMatchObject({ posts: 1, ...UNHARMED })
  },
)
