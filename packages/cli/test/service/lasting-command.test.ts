import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"

import { describe, expect, test, vi } from "vitest"

import { lastingPath } from "../../src/service/lasting-command.ts"
import { isPosix } from "../../../../test/helpers/portable.ts"
import { directory } from "../../../../test/session/profiles.ts"

const SCRIPT = "/opt/quorate/entry.cjs"

/** Installs Node into `folder`, with a link to that folder. Returns the root of both. */
function install(folder: string, link: string): string {
  const root = realpathSync(directory())
  mkdirSync(join(root, folder, "bin"), { recursive: true })
  writeFileSync(join(root, folder, "bin/node"), "")
  mkdirSync(dirname(join(root, link)), { recursive: true })
  symlinkSync(join(root, folder), join(root, link))
  return root
}

describe.runIf(isPosix)("the path of Node in a service", () => {
  test.each([
    ["Homebrew", "Cellar/node@24/24.1.0_1", "opt/node@24"],
    ["fnm", "fnm/node-versions/v24.1.0/installation", "fnm/aliases/default"],
    ["mise", "mise/installs/node/24.1.0", "mise/installs/node/24"],
  ])("is the link that %s moves at an upgrade", (_, folder, link) => {
    const root = install(folder, link)

    expect(lastingPath(join(root, folder, "bin/node"), SCRIPT)).toBe(join(root, link, "bin/node"))
  })

  test.each([
    ["is a link in PATH", "current", "current"],
    ["is never the link of one shell", "fnm_multishells/4711", "versions/v24.1.0"],
  ])("%s", (_, link, expected) => {
    const root = install("versions/v24.1.0", link)
    vi.stubEnv("PATH", `${join(root, "versions/v24.1.0/bin")}:${join(root, link, "bin")}`)

    expect(lastingPath(join(root, "versions/v24.1.0/bin/node"), SCRIPT)).toBe(
      join(root, expected, "bin/node"),
    )
  })

  test("is not a link that leads to another version", () => {
    const root = install("Cellar/node/22.1.0", "opt/node")
    const own = join(root, "Cellar/node/24.1.0/bin/node")

    expect(lastingPath(own, SCRIPT)).toBe(own)
  })

  test("names the version if quorate is installed inside it", () => {
    const folder = "mise/installs/node/24.1.0"
    const root = install(folder, "mise/installs/node/24")
    const own = join(root, folder, "bin/node")

    expect(lastingPath(own, join(root, folder, "lib/node_modules/quorate/entry.cjs"))).toBe(own)
  })
})
