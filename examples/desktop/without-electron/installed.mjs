/** The desktop application as an installer leaves it, and the user who works with it. */

import { spawn } from "node:child_process"
import { once } from "node:events"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

export class Installed {
  #executable
  #env
  #running = []

  constructor(data, issuer) {
    this.#executable = join(data, "application")
    this.#env = { ...process.env, EXAMPLE_DATA: data, EXAMPLE_ISSUER: issuer }
  }

  /**
   * The executable always starts the application, whatever file its arguments name. Like Electron's
   * own, it ends if it is started as a relauncher.
   */
  install() {
    rmSync(this.#executable, { force: true })
    const electron = join(import.meta.dirname, "electron.mjs")
    const command = [process.execPath, ...process.execArgv, electron].map((one) => `'${one}'`)
    const script = `#!/bin/sh
case " $* " in *" --type=relauncher "*) exit 1 ;; esac
exec ${command.join(" ")} "$0" "$@"
`
    writeFileSync(this.#executable, script, { mode: 0o755 })
  }

  start() {
    const app = spawn(this.#executable, [], {
      env: this.#env,
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    })
    this.#running.push(app)
    let view = null
    let page = null
    let isRaised = false
    app.on("message", (message) => {
      page = message.opened ?? page
      isRaised ||= message.raised
      view = message.view ?? view
    })
    const until = async (holds) => {
      while (!holds()) await pause(50)
    }
    return {
      process: app,
      does: (what) => app.send(what),
      clicks: (action) => app.send({ sent: ["act", action, ""] }),
      /** Resolves with the view when its banner has this title, and no dialog covers it. */
      shows: (title) =>
        until(() => view?.banner.title === title && view.dialog.title === "").then(() => view),
      /** The next address that the application opens in the browser. */
      async opens() {
        page = null
        await until(() => page !== null)
        return page
      },
      comesToFront: () => until(() => isRaised),
      ended: once(app, "exit"),
    }
  }

  /** The number of windows that were opened. */
  windows() {
    return readFileSync(`${this.#executable}.windows`, "utf8").length
  }

  end() {
    for (const app of this.#running) app.kill("SIGKILL")
  }
}
