// Profiles that are restored from a backup although their login has continued. Their refresh tokens
// were used long ago.

import { chmodSync, cpSync, existsSync, renameSync, rmSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"

import { expect, test } from "vitest"

import { deskAndPhone } from "./devices.ts"
import { lab, type Lab, type Running } from "./quorate.ts"

async function kill(host: Running): Promise<void> {
  host.process.kill("SIGKILL")
  await host.ended
}

/**
 * Copies a folder as a backup would, as the disk has it at one moment. The folder that is replaced
 * is moved away, because a refresh worker that is still running may write to it.
 */
function copyFolder(from: string, to: string): void {
  if (existsSync(to)) renameSync(to, `${to}.replaced`)
  cpSync(from, to, { recursive: true, filter: (path) => !path.endsWith("socket") })
  chmodSync(to, 0o700)
}

async function startPrimary(one: Lab, ...at: readonly string[]): Promise<Running> {
  const host = one.start("run", "--json", ...at)
  await host.prints(/"event":"started"/)
  return host
}

const UNHARMED = { tokensSentTwice: 0, familiesRevoked: 0 }

test.each(["its note", "the other device"])(
  "a restored device that decided alone learns of its state from %s, sends no old refresh token, and the login continues",
  { tags: "long" },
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
    if (teller !== "its note")
      rmSync(join(homedir(), ".local/state/quorate-notes"), { recursive: true })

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
  { tags: "long" },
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

const NOTES = join(homedir(), ".local/state/quorate-notes")

test.each(["its profile", "its home folder, with the notes about the profile,"])(
  "if a backup is older than the other devices and %s comes back, the restored device sends no old refresh token, and the others can continue",
  { tags: "long" },
  async (what) => {
    const one = await lab()
    await one.loggedIn()
    const backup = join(one.directory, "backup")
    const notes = join(one.directory, "notes")
    copyFolder(one.profile, backup)
    copyFolder(NOTES, notes)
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
    await kill(first)
    copyFolder(backup, one.profile)
    if (what !== "its profile") copyFolder(notes, NOTES)

    expect((await one.run("token", "--force", "--timeout", "5")).code).not.toBe(0)
    const [phone = [], desk = []] = others
    expect((await one.json("recover", "--yes", ...phone)).value).toMatchObject({ recovered: true })
    expect((await one.json("token", "--force", ...phone)).value).toMatchObject({ generation: 3 })
    await expect
      .poll(async () => (await one.json("token", ...desk)).value)
      .toMatchObject({ generation: 3 })
    expect(one.server.counters()).toMatchObject({ posts: 2, ...UNHARMED })
  },
)

test(
  "if a backup is older than the only other device, that device finds the restored one after `recover`, and both continue",
  { tags: "long" },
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
  { tags: "long" },
  async () => {
    const one = await lab()
    await one.loggedInWith("--listen", "127.0.0.2:0")
    copyFolder(one.profile, join(one.directory, "moved"))
    for (const old of [one.profile, NOTES]) rmSync(old, { recursive: true })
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
