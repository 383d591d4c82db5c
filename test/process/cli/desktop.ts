/** A user's machine, for tests of the commands that open a login page. */

import { spawn } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { vi } from "vitest"

import { programOf } from "../../../cluster/programs.ts"
import type { RemoteServer } from "../../../packages/mcp/test/remote-server.ts"
import { stateIn } from "../../helpers/portable.ts"
import { directory } from "../../session/profiles.ts"
import { Running } from "./quorate.ts"

/**
 * A machine with its own home directory, and a browser that only records the addresses it is given.
 */
export class Desktop {
  readonly #home = directory()
  readonly environment: NodeJS.ProcessEnv
  readonly said: string[] = []

  constructor() {
    const browser = join(this.#home, "browser")
    writeFileSync(browser, `#!/bin/sh\nprintf '%s\\n' "$1" >> '${this.#pages}'\n`, { mode: 0o700 })
    writeFileSync(this.#pages, "")
    const own = { HOME: this.#home, XDG_STATE_HOME: this.#home, BROWSER: browser, DISPLAY: ":0" }
    const { SSH_CONNECTION: _, SSH_TTY: __, ...rest } = process.env
    this.environment = { ...rest, ...own, LC_ALL: "C" }
  }

  get #pages(): string {
    return join(this.#home, "pages")
  }

  /** The folder with a folder for each MCP server. */
  get logins(): string {
    return join(stateIn(this.#home).folder, "quorate-mcp")
  }

  pages(): readonly string[] {
    return readFileSync(this.#pages, "utf8").split("\n").slice(0, -1)
  }

  async page(): Promise<string> {
    return vi.waitFor(() => {
      const [first] = this.pages()
      if (first === undefined) throw new Error("no page was opened")
      return first
    })
  }

  start(...args: readonly string[]): Running {
    const all = [programOf("packages/cli/src/entry.ts"), "mcp", ...args]
    const child = spawn(process.execPath, all, { env: this.environment, cwd: this.#home })
    return new Running(child, (text) => void this.said.push(text))
  }

  client({ url }: RemoteServer): Running {
    return this.start(url, "--key", "file")
  }
}
