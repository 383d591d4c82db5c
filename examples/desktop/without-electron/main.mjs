/**
 * Runs the Electron application unchanged, but without Electron. The user logs in, and the laptop
 * sleeps and wakes up. Then the application is killed in the middle of a refresh, the machine shuts
 * down in the middle of another, and the application is updated.
 * Finally the user signs out.
 */

import { existsSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { openSession } from "quorate"
import { safeStorageKey } from "quorate/electron"

import { visit } from "../../../test/process/cli/person.ts"
import { show } from "../../lab.ts"
import { Installed } from "./installed.mjs"
import { safeStorage } from "./safe-storage.mjs"

const key = safeStorageKey(safeStorage)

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

    first.does({ second: true })
    await first.comesToFront()

    // This process stands for the parts of the application that need tokens.
    const tool = await openSession({ profile, key })
    const { accessToken } = await tool.getToken()
    first.does({ power: "suspend" })
    await pause(1_000)
    const next = tool.getToken({ rejected: accessToken })
    await pause(1_000)
    claim("the laptop sends no refresh while it is suspended", server.counters().posts === 0)
    first.does({ power: "resume" })
    claim("the laptop refreshes after it resumes", (await next).generation === 2)
    await tool.close()

    const isRefreshing = () => existsSync(join(profile, "refreshing"))
    await duringRefresh(profile, server, () => first.process.kill("SIGKILL"))
    while (isRefreshing()) await pause(50)
    claim(
      "a committer finishes the refresh of the killed application",
      server.counters().posts === 2,
    )
    while (existsSync(join(profile, "committer"))) await pause(50)

    const restarted = desktop.start()
    await restarted.shows("Logged in")
    await duringRefresh(profile, server, () => restarted.does({ power: "shutdown" }))
    const [exitCode] = await restarted.ended
    claim(
      "at a shutdown, the application finishes its refresh first",
      exitCode === 0 && !isRefreshing(),
    )

    const second = desktop.start()
    await second.shows("Logged in")
    await waitForStatus(profile, ({ generation }) => generation === 4)
    second.does({ downloaded: true })
    await second.ended
    desktop.install()
    const third = desktop.start()
    await third.shows("Logged in")
    claim("the new version is logged in without another request", server.counters().posts === 3)

    third.clicks("sign-out")
    third.clicks("confirm")
    const { banner } = await third.shows("Signed out")
    const offered = banner.buttons.map(({ action }) => action).join()
    claim("after a sign-out, the window offers a login and a join", offered === "login,join")
    third.does({ quit: true })
    await third.ended
    claim("quorate's own processes opened no window", desktop.windows() === 4)
  } finally {
    desktop.end()
  }
})

/** Calls `interrupt` while the server holds back its response to a refresh of the application. */
async function duringRefresh(profile, server, interrupt) {
  const caller = await openSession({ profile, key })
  server.knobs.delayAfterCommitMs = Infinity
  void caller.getToken({ mode: "force" }).catch(() => {})
  while (server.counters().inFlight === 0) await pause(10)
  await caller.close()
  interrupt()
  await pause(500)
  server.knobs.delayAfterCommitMs = 0
}

/** Watches the application's login as another process of its profile. */
async function waitForStatus(profile, holds) {
  const observer = await openSession({ profile, key })
  while (!holds(observer.status())) await pause(50)
  const status = observer.status()
  await observer.close()
  return status
}
