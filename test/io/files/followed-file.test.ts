import fs, { mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { readFollowedFile, watchFollowedFile } from "../../../src/io/files/followed-file.ts"
import { isPosix } from "../../helpers/portable.ts"
import { replaceIn } from "../machine/imitated.ts"
import { testDirectory } from "../storage/directory.ts"

test.runIf(isPosix)("a file that Kubernetes renews by turning a link is noticed", async () => {
  const mount = testDirectory()
  const release = (name: string): void => {
    mkdirSync(join(mount, name))
    writeFileSync(join(mount, name, "token"), name)
    symlinkSync(name, join(mount, "..data_tmp"))
    renameSync(join(mount, "..data_tmp"), join(mount, "..data"))
  }
  release("..1")
  const file = join(mount, "token")
  symlinkSync("..data/token", file)
  const changed = vi.fn<() => void>()
  const end = watchFollowedFile(file, changed)
  onTestFinished(() => end?.())

  release("..2")

  await vi.waitFor(() => expect(changed).toHaveBeenCalled())
  expect(readFollowedFile(file)).toMatchObject({ text: "..2" })
})

test("a file that can't be examined when its folder changes doesn't end the application", async () => {
  const folder = testDirectory()
  const lstatSync = vi.fn<() => never>(() => {
    throw Object.assign(new Error("permission denied"), { code: "EACCES" })
  })
  const changed = vi.fn<() => void>()
  const end = watchFollowedFile(join(folder, "token"), changed)
  onTestFinished(() => end?.())
  replaceIn(fs, { lstatSync })

  writeFileSync(join(folder, "other"), "")
  await vi.waitFor(() => expect(lstatSync).toHaveBeenCalled())
  writeFileSync(join(folder, "token"), "")

  await vi.waitFor(() => expect(changed).toHaveBeenCalled())
})

test("the watch ends when Windows reports that the folder itself is deleted", () => {
  const folder = testDirectory()
  const watcher = { close: vi.fn<() => void>(), on() {} }
  let report = (_event: string, _name: string): void => {}
  replaceIn(fs, {
    watch: (...args: [string, object, typeof report]) => ((report = args[2]), watcher),
  })
  watchFollowedFile(join(folder, "token"), () => {})

  report("rename", "other")
  expect(watcher.close).not.toHaveBeenCalled()
  report("rename", folder)

  expect(watcher.close).toHaveBeenCalled()
})
