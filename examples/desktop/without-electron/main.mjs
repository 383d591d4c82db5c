/**
 * Runs the Electron application unchanged, but without Electron. The user logs in, and the laptop
 * sleeps and wakes up. Then the application quits in the middle of a refresh, restarts, and is
 * updated. Finally the user creates a standby login.
 */

import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { openSession } from "quorate"

import { visit } from "../../../test/process/cli/person.ts"
import { show } from "../../lab.ts"
import { Installed } from "./installed.mjs"

await show(async ({ claim, profile: data, server }) => {
  const desktop = new Installed(data, server.issuer)
  const profile = join(data, "login")
  try {
    desktop.install()
    const first = desktop.start()
    await first.shows("Log in to begin")
    first.clicks("login")
    await visit(await first.opens())
    const { account } = await first.shows("Logged in")
    claim("the window shows who has logged in", account === "ada")

    // A command-line tool of the same vendor uses the same login.
    const tool = await openSession({ profile })
    const { accessToken } = await tool.getToken()
    first.does({ power: "suspend" })
    await pause(1_000)
    const next = tool.getToken({ rejected: accessToken })
    await pause(1_000)
    claim("the laptop sends no refresh while it is suspended", server.counters().posts === 0)
    first.does({ power: "resume" })
    claim("the laptop refreshes after it resumes", (await next).generation === 2)

    server.knobs.delayAfterCommitMs = Infinity
    void tool.getToken({ mode: "force" }).catch(() => {})
    while (server.counters().inFlight === 0) await pause(10)
    await tool.close()
    first.does({ quit: true })
    const [exitCode] = await first.ended
    claim(
      "the application quits while a refresh response is in flight",
      exitCode === 0 && server.counters().inFlight === 1,
    )
    server.knobs.delayAfterCommitMs = 0
    const second = desktop.start()
    await second.shows("Logged in")
    await waitForStatus(profile, ({ generation }) => generation === 3)
    claim("the application recovers the response after a restart", server.counters().posts === 2)

    second.does({ downloaded: true })
    await second.ended
    desktop.install()
    const third = desktop.start()
    await third.shows("Logged in")
    claim("the new version is logged in without another request", server.counters().posts === 2)

    // The window shows this button only if there are other devices, but it works at any time.
    third.clicks("standby")
    await visit(await third.opens())
    const { epoch } = await waitForStatus(profile, ({ standby }) => standby === "ready")
    claim("the button creates a standby login, and keeps the shared one", epoch === 1)
    third.does({ quit: true })
    await third.ended
    claim("quorate's own processes opened no window", desktop.windows() === 3)
  } finally {
    desktop.end()
  }
})

/** Watches the application's login as another process of its profile. */
async function waitForStatus(profile, holds) {
  const observer = await openSession({ profile })
  while (!holds(observer.status())) await pause(50)
  const status = observer.status()
  await observer.close()
  return status
}
