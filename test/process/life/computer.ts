/**
 * Bundles an application from the packed package and the guide's code, and runs it on computers.
 */

import { execFileSync, fork } from "node:child_process"
import { once } from "node:events"
import { rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { onTestFinished } from "vitest"

import packageJson from "../../../package.json" with { type: "json" }
import type { SessionOptions } from "../../../src/index.ts"
import { blocks, ROOT } from "../../helpers/docs.ts"
import { directory } from "../../session/profiles.ts"
import { application } from "../packed.ts"

/** What the application takes from the guide, exactly as it is printed there. */
const FROM_GUIDE = ["profile", "importLogin", "removeReplaced", "uninstall"]

/** Each message from the test is a click of the user, who agrees to every login at once. */
const MAIN = `
  import { describeStage, openSession } from "quorate"
  import { runProgram } from "quorate/program"
  ${FROM_GUIDE.map((name) => `import { ${name} } from "./${name}.ts"`).join("\n")}

  let session, invitation
  async function pagesOf(method) {
    const [pages, redirectUri] = [[], "com.example.app:/callback"]
    const openBrowser = (url) => {
      const { origin, searchParams } = new URL(url)
      pages.push({ origin, scope: searchParams.get("scope") })
      session.takeRedirect(redirectUri + "?code=c&state=" + searchParams.get("state"))
    }
    await session[method]({ way: "browser", redirectUri, openBrowser })
    return pages
  }
  const clicks = {
    open: async (options) => void (session = await openSession({ ...options, profile, key: "file", waitForMember: true })),
    import: (file, provider) => importLogin(session, file, provider),
    ensureLogin: () => pagesOf("ensureLogin"),
    login: () => pagesOf("login"),
    logout: () => session.logout(),
    status: () => session.status(),
    advice: () => describeStage(session.status()).advice,
    // A device that was off first gets the other one's newer token.
    async refresh() {
      let token = await session.getToken({ mode: "force" })
      if (token.source !== "refresh") token = await session.getToken({ mode: "force" })
      return token.source + " " + token.accessToken
    },
    invite: async () => (invitation = await session.invite()).ticket,
    completed: () => invitation.completed(),
    replace: () => removeReplaced(session, clicks.advice(), async () => true),
    uninstall: () => uninstall(session, profile),
    close: () => session?.close(),
  }
  if (!runProgram())
    process.on("message", async ([name, ...args]) => {
      try {
        process.send({ value: await clicks[name](...args) })
      } catch ({ code, hint, message, problem }) {
        process.send({ error: { code, hint, message, problem } })
      }
    })
`

/** @returns the path of the bundle. The package's files are gone by then. */
export function bundledApplication(): string {
  const cwd = application(directory(), packageJson.dependencies)
  const samples = blocks("ts", ["docs/guides/ship-and-update.md"]).map(({ text }) => text)
  for (const name of FROM_GUIDE) {
    const sample = samples.find((text) => new RegExp(`export [a-z ]+ ${name}\\b`).test(text))
    writeFileSync(join(cwd, `${name}.ts`), sample ?? "")
  }
  writeFileSync(join(cwd, "main.mjs"), MAIN)
  const bundle = join(directory(), "application.cjs")
  const args = [
    "main.mjs",
    "--bundle",
    "--platform=node",
    "--log-level=error",
    `--outfile=${bundle}`,
  ]
  execFileSync(join(ROOT, "node_modules/.bin/esbuild"), args, { cwd })
  rmSync(cwd, { recursive: true })
  return bundle
}

type Options = Omit<SessionOptions, "profile">

/** A computer with a home of its own, on which one version of the application runs at a time. */
export class Computer {
  readonly home: string = directory()
  readonly profile: string = join(this.home, ".my-app", "login")
  readonly #bundle: string
  readonly #options: Options
  #child: ReturnType<typeof fork> | null = null

  constructor(bundle: string, options: Options) {
    this.#bundle = bundle
    this.#options = options
    onTestFinished(() => void this.#child?.kill("SIGKILL"))
  }

  /** Quits the running version, and starts the one that has these settings. */
  async start(provider: Options["provider"], ticket?: string): Promise<void> {
    await this.quit()
    const env = {
      PATH: process.env["PATH"],
      HOME: this.home,
      TMPDIR: this.home,
      XDG_RUNTIME_DIR: this.home,
    }
    this.#child = fork(this.#bundle, { env, execArgv: [] })
    await this.click("open", { ...this.#options, provider, ticket })
  }

  async click<T = unknown>(name: string, ...args: readonly unknown[]): Promise<T> {
    if (this.#child === null) throw new Error("the application isn't running")
    this.#child.send([name, ...args])
    const [{ error, value }] = await once(this.#child, "message")
    if (error !== undefined) throw Object.assign(new Error(error.message), error)
    return value
  }

  async quit(): Promise<void> {
    if (this.#child === null) return
    await this.click("close")
    this.#child.disconnect()
    await once(this.#child, "exit")
    this.#child = null
  }
}
