import fs from "node:fs"
import os from "node:os"

import { expect, test } from "vitest"

import { leavesTimeBeforeSleep } from "../../../src/io/machine/sleep-signal.ts"
import { pretend } from "../../helpers/portable.ts"
import { replaceIn } from "./imitated.ts"

test.each<[NodeJS.Platform, string, boolean]>([
  ["linux", "6.8.0-45-generic", true],
  ["linux", "5.15.153.1-microsoft-standard-WSL2", false],
  ["darwin", "24.1.0", false],
  ["win32", "10.0.22631", false],
])("whether %s %s leaves time before a sleep: %s", (system, kernel, hears) => {
  pretend(system)
  replaceIn(os, { release: () => kernel })
  replaceIn(fs, { existsSync: () => false })

  expect(leavesTimeBeforeSleep()).toBe(hears)
})

test("NetworkManager leaves no time before a sleep", () => {
  pretend("linux")
  replaceIn(os, { release: () => "6.8.0-45-generic" })
  replaceIn(fs, { existsSync: (path: string) => path === "/run/NetworkManager" })

  expect(leavesTimeBeforeSleep()).toBe(false)
})
