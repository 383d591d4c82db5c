// The library must not end an application that has run out of file descriptors.

import { expect, test } from "vitest"

import { testDirectory } from "../../io/storage/directory.ts"
import { child, moduleUrl } from "../children.ts"

test("an application that has run out of file descriptors is not ended by the library", async () => {
  const program = child(
    `
    import { closeSync, openSync } from "node:fs"
    import { beforeSleep } from ${moduleUrl("src/io/machine/sleep-signal.ts")}
    import { readKeychain } from ${moduleUrl("src/io/machine/keys/keychain.ts")}
    process.env.DBUS_SYSTEM_BUS_ADDRESS = "unix:path=/nowhere"
    console.log("open")
    const held = []
    try { for (;;) held.push(openSync("/dev/null", "r")) } catch {}
    // Enough to look the user up, not to speak with a program.
    closeSync(held.pop())
    const end = beforeSleep({ sleep: async () => {}, wake: () => {} })
    const key = readKeychain({ account: "0".repeat(32), helper: "/bin/true" }, {}).catch((error) => error.code)
    setTimeout(async () => {
      for (const one of held) closeSync(one)
      end()
      console.log(await key)
      // What is left would keep the application from ending.
      console.log(...process.getActiveResourcesInfo().filter((kind) => kind === "Timeout"))
    }, 100)`,
    // Set a limit, because a system may allow a million.
    "-n 100",
  )

  expect(await program.rest()).toEqual(["open", "KEYCHAIN_UNAVAILABLE", ""])
})

test("if a store cannot be opened because there are no file descriptors left, the error says so", async () => {
  const program = child(
    `
    import { closeSync, openSync } from "node:fs"
    import { sqliteJournal } from ${moduleUrl("src/io/storage/sqlite-journal.ts")}
    const path = ${JSON.stringify(`${testDirectory()}/courier.db`)}
    sqliteJournal(path).close()
    const held = []
    try { for (;;) held.push(openSync("/dev/null", "r")) } catch {}
    for (const one of held.splice(-2)) closeSync(one)
    let said = "it opened"
    try { sqliteJournal(path) } catch (error) { said = error.message }
    for (const one of held) closeSync(one)
    console.log(said.replace(path, "the store"))`,
    "-n 100",
  )

  expect(await program.rest()).toEqual(["the store cannot be opened: too many files are open"])
})
