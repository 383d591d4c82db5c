// Repeats the tests of the git storage with the oldest git that quorate supports, and with the
// newest git and OpenSSH. `.ci/install-programs` installs them.

import { existsSync } from "node:fs"
import { delimiter, join } from "node:path"

import { beforeEach, describe, vi } from "vitest"

const INSTALLED = process.env["QUORATE_TEST_PROGRAMS"] ?? "/opt/quorate-test"

for (const name of ["git-oldest", "git-newest"]) {
  const programs = join(INSTALLED, name, "bin")
  describe.runIf(existsSync(join(programs, "git")))(`with ${programs}`, async () => {
    const PATH = `${programs}${delimiter}${process.env["PATH"]}`
    beforeEach(() => void vi.stubEnv("PATH", PATH))
    // Each import declares the tests of that file here.
    vi.resetModules()
    await import("../io/witness-storage/storages.test.ts")
    await import("../io/witness-storage/git-hosts.test.ts")
  })
}
