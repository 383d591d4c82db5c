// Packs the extension of `examples/vscode` and installs it in VS Code's own server, as a user
// would.
// @module-tag long

import { execFile, execFileSync, spawnSync } from "node:child_process"
import { cpSync, existsSync, mkdirSync } from "node:fs"
import { delimiter, join } from "node:path"
import { promisify } from "node:util"

import { expect, test, vi } from "vitest"

import { LOOPBACK_ONLY } from "../../cluster/machines.ts"
import manifest from "../../examples/vscode/package.json" with { type: "json" }
import packageJson from "../../package.json" with { type: "json" }
import { application } from "../process/packed.ts"
import { installed } from "../process/registry.ts"
import { testDirectory } from "../io/storage/directory.ts"

const ROOT = join(import.meta.dirname, "../..")
const SERVER = "code-server@4.151.0"
/** The folder keeps 560 MB. */
const CACHE = join(ROOT, "node_modules/.cache", SERVER)
const VSCODE = join(CACHE, "node_modules/code-server/lib/vscode")
/** The first run also installs the server, which can take longer than the story. */
const WITH_INSTALLATION = { timeout: 900_000 }
const { "@vscode/vsce": vsce, quorate: _, ...tools } = manifest.devDependencies

/** @returns false if the registry can't be reached. */
function hasServer(): boolean {
  // npm writes this file last.
  if (existsSync(join(VSCODE, "node_modules/.package-lock.json"))) return true
  mkdirSync(CACHE, { recursive: true })
  // The scripts would compile native code for ten minutes. It is for a log, terminals and a file
  // watcher, which a login doesn't need.
  vi.stubEnv("npm_config_ignore_scripts", "true")
  if (!installed(CACHE, SERVER, `@vscode/vsce@${vsce}`)) return false
  const own = ["install", "--omit=dev", "--omit=optional", "--no-audit", "--no-fund"]
  const { status } = spawnSync("npm", own, { cwd: VSCODE, stdio: "pipe" })
  vi.unstubAllEnvs()
  return status === 0
}

/** Packs the example with the published quorate, and an extension that uses its login. */
function extensions(): readonly string[] {
  const directory = testDirectory()
  const login = application(directory, { ...packageJson.dependencies, ...tools })
  cpSync(join(ROOT, "examples/vscode"), login, { recursive: true })
  const files = { login: join(directory, "login.vsix"), reader: join(directory, "reader.vsix") }
  const path = [CACHE, ROOT].map((one) => join(one, "node_modules/.bin"))
  const env = { ...process.env, PATH: [...path, process.env["PATH"]].join(delimiter) }
  const pack = (cwd: string, to: string): unknown =>
    execFileSync("sh", ["-c", `${manifest.scripts.package} --out "$0"`, to], {
      cwd,
      env,
      stdio: "pipe",
    })
  pack(login, files.login)
  pack(join(import.meta.dirname, "editor/reader"), files.reader)
  return Object.values(files)
}

test(
  "in VS Code a login survives a window that is reloaded and an extension host that crashes during a refresh, and all windows share it",
  WITH_INSTALLATION,
  async ({ skip }) => {
    skip(!hasServer(), "needs the npm registry")
    const server = join(CACHE, "node_modules/code-server/out/node/entry.js")
    const story = [join(import.meta.dirname, "editor/main.ts"), server, ...extensions()]
    const program = [process.execPath, "--conditions=quorate-source", ...story]
    const all = ["--pid", "--fork", "--kill-child", "--mount-proc", ...LOOPBACK_ONLY, ...program]

    const { stdout } = await promisify(execFile)("unshare", all)

    expect(stdout).not.toContain("✗")
    expect(stdout.match(/✓/g)).toHaveLength(6)
  },
)
