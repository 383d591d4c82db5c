import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { permissionsHint } from "../../../src/io/machine/disk-modes.ts"
import { isPosix } from "../../helpers/portable.ts"
import { makeDirectory } from "../storage/directory.ts"

/**
 * Imitates a disk without permissions, such as exFAT, where every file has the mode 0777 and
 * `chmod` has no effect.
 */
function withoutPermissions(): void {
  const { statSync } = fs
  const replace = (stat: typeof statSync): void => {
    Object.assign(fs, { statSync: stat })
    syncBuiltinESMExports()
  }
  onTestFinished(() => replace(statSync))
  replace(((path: string) => Object.assign(statSync(path), { mode: 0o40777 })) as typeof statSync)
}

test.runIf(isPosix)(
  "a file that is open to others is closed with `chmod`, where that has an effect",
  () => {
    const directory = makeDirectory()
    onTestFinished(() => fs.rmSync(directory, { recursive: true }))

    expect(permissionsHint(join(directory, "key"), "600")).toBe(`Run: chmod 600 ${directory}/key`)
    expect(permissionsHint(directory, "700")).toBe(`Run: chmod 700 ${directory}`)
    withoutPermissions()
    expect(permissionsHint(directory, "700")).toContain("Use another disk")
    expect(fs.readdirSync(directory)).toEqual([])
  },
)
