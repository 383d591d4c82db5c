import { execFileSync } from "node:child_process"
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs"
import { dirname, join } from "node:path"

import { describe, expect, test, vi } from "vitest"

import { parseServiceCommand } from "../../src/service/files.ts"
import { makePrivateNodeCopy } from "../../src/service/private-copy.ts"
import {
  installService,
  profileServiceDefinition,
  uninstallService,
} from "../../src/service/system.ts"
import { pretend } from "../../../../test/helpers/portable.ts"
import { replaceIn } from "../../../../test/io/machine/imitated.ts"
import { directory } from "../../../../test/session/profiles.ts"

const NVM = ".nvm/versions/node/v24.1.0"

function write(path: string, text: string): string {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text, { mode: 0o755 })
  return path
}

/** Installs a Node into `version`, and quorate into that Node, as `npm install --global` does. */
function install(version: string): { home: string; node: string; script: string } {
  const home = realpathSync(directory())
  const root = join(home, version, "lib/node_modules/quorate")
  const node = write(join(home, version, "bin/node"), `#!/bin/sh\nexec '${process.execPath}' "$@"`)
  write(join(root, "package.json"), `{ "name": "quorate" }`)
  write(join(root, "dist/lib/entry.cjs"), `console.log(require("../../package.json").name)`)
  const script = join(home, version, "bin/quorate")
  symlinkSync(join(root, "dist/lib/entry.cjs"), script)
  return { home, node, script }
}

function outputOf([program = "", ...args]: readonly string[]): string {
  return execFileSync(program, args, { encoding: "utf8" }).trim()
}

describe.runIf(process.platform === "linux")("the service's own copy of Node", () => {
  test.each([
    ["nvm-windows", "AppData/Local/nvm/v24.1.0"],
    ["nodenv", ".nodenv/versions/24.1.0"],
    ["asdf", ".asdf/installs/nodejs/24.1.0"],
    ["fnm", ".local/share/fnm/node-versions/v24.1.0/installation"],
    ["mise", ".local/share/mise/installs/node/24.1.0"],
    ["Volta", ".volta/tools/image/node/24.1.0"],
  ])("runs after %s has removed the version", (_, version) => {
    const { home, node, script } = install(version)
    const command = makePrivateNodeCopy([node, "--no-opt", script], join(home, "copies"))

    rmSync(join(home, version), { recursive: true })

    expect(outputOf(command ?? [])).toBe("quorate")
  })

  test.each(["linux", "darwin"] as const)(
    "is started by the service on %s, is replaced with it, and is deleted with it",
    (platform) => {
      const { home, node, script } = install(NVM)
      for (const name of ["systemctl", "loginctl", "launchctl"])
        write(join(home, "bin", name), "#!/bin/sh\n")
      vi.stubEnv("HOME", home)
      vi.stubEnv("PATH", join(home, "bin"))
      replaceIn(process, { argv: [node, script], execPath: node })
      pretend(platform)
      const profile = join(home, "profile")
      const { copies, path } = profileServiceDefinition(profile)

      for (const _ of [1, 2]) expect(installService(profile)).toMatchObject({ type: "installed" })
      rmSync(join(home, ".nvm"), { recursive: true })

      expect(outputOf(parseServiceCommand(readFileSync(path, "utf8")))).toBe("quorate")
      expect(readdirSync(copies)).toHaveLength(2)
      uninstallService(profile)
      expect(existsSync(copies)).toBe(false)
    },
  )

  test("can't be changed by users who may write to the original", () => {
    const { home, node, script } = install(NVM)
    const copies = join(home, "copies")
    mkdirSync(copies)
    for (const path of [node, copies]) chmodSync(path, 0o777)
    const command = makePrivateNodeCopy([node, script], copies)

    writeFileSync(node, "#!/bin/sh\necho changed")

    expect(outputOf(command ?? [])).toBe("quorate")
    expect(statSync(copies).mode & 0o777).toBe(0o700)
  })

  test("runs a quorate from elsewhere in its place, so that updates apply", () => {
    const { home, node } = install(NVM)
    const script = write(join(home, "lib/node_modules/quorate/entry.cjs"), "")

    expect(makePrivateNodeCopy([node, script], join(home, "copies"))?.at(-1)).toBe(script)
  })

  test("is not used if it only runs in its own folder", () => {
    const { home, node, script } = install(NVM)
    write(node, `#!/bin/sh\ntest -d "\${0%/*}/../lib"`)

    expect(makePrivateNodeCopy([node, script], join(home, "copies"))).toBeNull()
  })

  test("is not made under Homebrew, whose Node needs other packages", () => {
    const { home, node, script } = install("Cellar/node/24.1.0")

    expect(makePrivateNodeCopy([node, script], join(home, "copies"))).toBeNull()
  })
})
