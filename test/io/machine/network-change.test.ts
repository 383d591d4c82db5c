import childProcess from "node:child_process"

import { expect, test } from "vitest"

import { onNetworkChange } from "../../../src/io/machine/network-change.ts"
import { replaceIn } from "./imitated.ts"

test("where a sandbox forbids starting programs, watching the network does nothing", () => {
  replaceIn(childProcess, {
    spawn() {
      throw Object.assign(new Error("spawn EPERM"), { code: "EPERM" })
    },
  })

  expect(() => onNetworkChange(() => {})()).not.toThrow()
})
