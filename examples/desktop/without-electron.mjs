/**
 * Runs the desktop application unchanged, but without Electron. The user logs in, and the laptop
 * sleeps and wakes up. Then the application quits in the middle of a refresh, restarts, and is
 * updated. Finally the user creates a standby login.
 */

import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { openSession } from "quorate"

import { visit } from "../../test/process/cli/person.ts"
import { show } from "../lab.ts"
import { Installed } from "./installed.mjs"

await show(async ({ claim, profile: data, server }) => {
  const desktop = new Installed(data, server.issuer)
  try {
    desktop.install()
    const first = desktop.start()
    await first.shows("Log in to begin")
    first.does({ click: "login" })
    await visit(await first.opens())
    await first.shows("Logged in (generation 1)")
    claim("the user has logged in", true)

    // A command-line tool of the same vendor uses the same login.
    const tool = await openSession({ profile: join(data, "login") })
    const { accessToken } = await tool.getToken()
    first.does({ power: "suspend" })
    await pause(1_000)
    const next = tool.getToken({ rejected: accessToken })
    await pause(1_000)
    claim("the laptop sends no refresh while it is suspended", server.counters().posts === 0)
    first.does({ power: "resume" })
    await next
    await first.shows("Logged in (generation 2)")
    claim("the laptop refreshes after it resumes", true)

    server.knobs.delayAfterCommitMs = Infinity
    void tool.getToken({ mode: "force" }).catch(() => {})
    while (server.counters().inFlight === 0) await pause(10)
    await tool.close()
    first.does({ quit: true })
    await first.ended
    claim("the application quits while a refresh response is in flight", true)
    server.knobs.delayAfterCommitMs = 0
    const second = desktop.start()
    await second.shows("Logged in (generation 3)")
    claim("the application recovers the response after a restart", server.counters().posts === 2)

    second.does({ downloaded: true })
    await second.ended
    desktop.install()
    const third = desktop.start()
    await third.shows("Logged in (generation 3)")
    claim("the new version is logged in without another request", server.counters().posts === 2)

    // The window only shows this button without a quorum, but its handler works at any time.
    third.does({ click: "standby-login" })
    await visit(await third.opens())
    const observer = await openSession({ profile: join(data, "login") })
    while (observer.status().standby !== "ready") await pause(50)
    claim(
      "the button creates a standby login, and keeps the shared one",
      observer.status().epoch === 1,
    )
    await observer.close()
    third.does({ quit: true })
    await third.ended
    claim("quorate's own processes opened no window", desktop.windows() === 3)
  } finally {
    desktop.end()
  }
})
