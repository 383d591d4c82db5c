import { mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { readFollowed, watchFollowed } from "../../../src/io/files/followed-file.ts"
import { isPosix } from "../../helpers/portable.ts"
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
  const end = watchFollowed(file, changed)
  onTestFinished(() => end?.())

  release("..2")

  await vi.waitFor(() => expect(changed).toHaveBeenCalled())
  expect(readFollowed(file)).toMatchObject({ text: "..2" })
})
