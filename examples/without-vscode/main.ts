/**
 * Runs the extension of `examples/vscode` without VS Code. The user logs in at
 * one window, and another window is notified. Then a window is reloaded in the middle of a refresh,
 * and the next one crashes during another.
 */

import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { openSession } from "quorate"

import { visit } from "../../test/process/cli/person.ts"
import { show } from "../lab.ts"
import { bundled, Window } from "./window.ts"

const CLAIMS = {
  reload: "a window is reloaded during a refresh, and has the answer",
  kill: "its extension host crashes during a refresh, and the next one has the answer",
}

await show(async ({ claim, profile: storage, server }) => {
  const extension = bundled(storage)
  const open = (): Window => new Window(extension, storage, server.issuer)
  const first = open()
  const windows = [first, open()]
  try {
    claim("no user is logged in", (await first.getSessions()).length === 0)

    const declined = first.createSession().then(() => "", String)
    while (first.opened.length === 0) await pause(10)
    await visit(first.opened[0] ?? "", { answer: "deny" })
    claim(
      "a user who declines the login sees why it failed",
      (await declined).endsWith(first.shown.at(-1) ?? "?"),
    )

    const created = first.createSession()
    while (first.opened.length === 1) await pause(10)
    await visit(first.opened[1] ?? "")
    const { accessToken } = await created
    while (windows[1]?.changes.length === 0) await pause(10)
    const [change] = windows[1]?.changes ?? []
    claim(
      "after a login in one window, the other one is logged in at once",
      change?.added?.[0]?.accessToken === accessToken,
    )
    await windows[1]?.reload()

    let last = first
    for (const end of ["reload", "kill"] as const) {
      server.knobs.delayAfterCommitMs = Infinity
      // Another program of the profile asks the window for a new token.
      const tool = await openSession({ profile: join(storage, "login") })
      const { accessToken: before } = await tool.getToken()
      void tool.getToken({ mode: "force" }).catch(() => {})
      while (server.counters().inFlight === 0) await pause(10)
      await tool.close()
      await last[end]()
      server.knobs.delayAfterCommitMs = 0
      last = open()
      windows.push(last)
      const isNew = await last.getsOtherThan(before)
      claim(CLAIMS[end], isNew && server.counters().posts === windows.length - 2)
    }

    await last.removeSession()
    claim("a logout ends the login", (await last.getSessions()).length === 0)
  } finally {
    for (const window of windows) await window.kill()
  }
})
