import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, test } from "vitest"
import { commitKept } from "../../../src/session/process/commit-kept.ts"
import { isPosix } from "../../helpers/portable.ts"
import { directory, loggedIn, server } from "../profiles.ts"

// Every process of the user can start an application as its refresh worker, and a keychain may
// trust exactly that application. So the refresh worker must not hand out what is in a keychain.
test.runIf(isPosix)(
  "an application that acts as the refresh worker does not ask for a key unless that is kept in a file",
  async () => {
    const helper = join(directory(), "helper")
    const lines = [
      "#!/bin/sh",
      `echo $1 >> ${helper}.asked`,
      `[ $1 = get ] && exec cat ${helper}.key`,
    ]
    writeFileSync(helper, `${lines.join("\n")}\ncat > ${helper}.key`, { mode: 0o700 })
    const { profile, session } = await loggedIn(await server(), { key: `helper:${helper}` })
    await session.close()
    const asked = readFileSync(`${helper}.asked`, "utf8")

    await expect(commitKept(profile, undefined, "file")).rejects.toThrow("kept by")

    expect(readFileSync(`${helper}.asked`, "utf8")).toBe(asked)
  },
)

test("the committer of an older release exits if a primary process has finished the refresh", async () => {
  const { profile } = await loggedIn(await server())

  await commitKept(profile, undefined)

  expect(existsSync(join(profile, "refreshing"))).toBe(false)
})
