import os from "node:os"

import { expect, test } from "vitest"

import { receivesSleepNotifications } from "../../../src/io/machine/sleep-signal.ts"
import { pretend } from "../../helpers/portable.ts"
import { replaceIn } from "./imitated.ts"

test.each<[NodeJS.Platform, string, boolean]>([
  ["linux", "6.8.0-45-generic", true],
  ["linux", "5.15.153.1-microsoft-standard-WSL2", false],
  ["darwin", "24.1.0", false],
  ["win32", "10.0.22631", false],
])("whether a program on %s %s learns of a sleep before it comes: %s", (system, kernel, hears) => {
  pretend(system)
  replaceIn(os, { release: () => kernel })

  expect(receivesSleepNotifications()).toBe(hears)
})
