// The executable loads the keychain's native code from a file that it writes for a moment.

import { spawnSync } from "node:child_process"
import { readdirSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { directory } from "../session/profiles.ts"

const NATIVE = join(import.meta.dirname, "../../scripts/executable/native.ts")
/** Finds the file with the native code that npm has installed for this system. */
const code = (): string => {
  const packages = join(import.meta.dirname, "../../node_modules/@napi-rs")
  const name = readdirSync(packages).find((one) =>
    one.startsWith(`keyring-${process.platform}-${process.arch}`),
  )
  const folder = join(packages, name ?? "")
  return join(folder, readdirSync(folder).find((file) => file.endsWith(".node")) ?? "")
}

const mayMount = spawnSync("unshare", ["--mount", "true"]).status === 0

test.runIf(mayMount)(
  "native code is loaded from another folder if nothing may run in the temporary one",
  () => {
    const [forbidden, allowed] = [directory(), directory()]
    const script = `
      import { readFileSync, readdirSync } from "node:fs"
      import { loadNative } from ${JSON.stringify(NATIVE)}
      const code = readFileSync(${JSON.stringify(code())})
      const load = (...folders) => {
        try { return typeof loadNative(code, folders).AsyncEntry } catch (error) { return error.code }
      }
      const [a, b] = ${JSON.stringify([forbidden, allowed])}
      console.log(JSON.stringify([load(a), load(a, b), readdirSync(a), readdirSync(b)]))`
    const mount = `mount -t tmpfs -o noexec tmpfs "$1" && exec "$2" --input-type=module -e "$3"`

    const { stderr, stdout } = spawnSync(
      "unshare",
      ["--mount", "sh", "-c", mount, "sh", forbidden, process.execPath, script],
      { encoding: "utf8" },
    )

    expect({ stderr, stdout }).toEqual({
      stderr: "",
      stdout: '["ERR_DLOPEN_FAILED","function",[],[]]\n',
    })
  },
)
