// `remove --compromised` at a terminal, after the thief has taken a device that had a vote.

import { expect, test } from "vitest"

import { runningDevices } from "./devices.ts"
import { type Lab, lab } from "./quorate.ts"

/** Three devices that vote. Two of them are gone: one was stolen, and the other one is off. */
async function deskOnly(): Promise<{ readonly one: Lab; readonly desk: readonly string[] }> {
  const one = await lab()
  const [desk, ...others] = await runningDevices(one, {
    desk: "voter",
    laptop: "voter",
    server: "voter",
  })
  if (desk === undefined) throw new Error("three were made")
  for (const { host } of others) {
    host.process.kill("SIGKILL")
    await host.ended
  }
  return { one, desk: desk.at }
}

test(
  "`remove --compromised` waits for the server, and says what has happened if the user stops it later",
  { tags: "full" },
  async () => {
    const { one, desk } = await deskOnly()
    await one.server.setOffline(true)
    const isBack = async (): Promise<"y"> => {
      await one.server.setOffline(false)
      return "y"
    }
    const interrupt = (): "n" => {
      process.emit("SIGINT", "SIGINT")
      return "n"
    }

    const remove = ["remove", "--compromised", "laptop", ...desk] as const
    const declined = await one.startHere([isBack, () => "n"], ...remove).ended
    const interrupted = await one.startHere([interrupt], ...remove).ended

    expect(declined).toMatchObject({ code: 6 })
    expect(declined.stderr).toMatch(/cannot be reached.*the thief can still use it/)
    expect(declined.stderr).toContain(
      'revoke the login in your account settings at the provider. "laptop" is not removed yet: the cluster has no quorum',
    )
    expect(declined.stderr).toContain("repeat: quorate remove --compromised laptop")
    expect(interrupted).toMatchObject({ code: 130 })
    expect(interrupted.stderr).toContain(
      '"laptop" is not removed yet. To do that: quorate remove --compromised laptop',
    )
  },
)
