import { expect, onTestFinished, test, vi } from "vitest"

import { describeFailure } from "../src/failure.ts"
import { QuorateError, deviceRemovedError } from "../../../src/core/base/errors.ts"

test.each([
  ["/usr/lib/node_modules/quorate/dist/lib/entry.cjs", "run: npm install --global ioredis"],
  ["/home/ada/app/node_modules/quorate/dist/lib/entry.cjs", "run: npm install ioredis"],
  ["/home/ada/quorate/packages/cli/src/entry.ts", "run: npm install ioredis"],
])("if a package is missing, the command %s says where npm has to install it", (program, hint) => {
  const [node = "", own = ""] = process.argv
  vi.spyOn(process, "cwd").mockReturnValue("/home/ada/app/src")
  process.argv = [node, program]
  onTestFinished(() => {
    vi.restoreAllMocks()
    process.argv = [node, own]
  })
  const error = new QuorateError("USAGE", "usage", "", { hint: "run: npm install ioredis" })

  expect(describeFailure(error).hint).toBe(hint)
})

test("a failure is told in a folder that was removed meanwhile, too", () => {
  const cwd = vi.spyOn(process, "cwd").mockImplementation(() => {
    throw Object.assign(new Error("uv_cwd"), { code: "ENOENT" })
  })
  onTestFinished(() => cwd.mockRestore())
  const error = new QuorateError("NOT_INITIALIZED", "login", "no login", { hint: "run: x" })

  expect(describeFailure(error)).toEqual({
    code: "NOT_INITIALIZED",
    message: "no login",
    hint: "run: x",
  })
})

test("a removed device learns the two commands that let it in again", () => {
  expect(describeFailure(deviceRemovedError()).hint).toBe(
    "invite it again from another device (`quorate invite`), then run `quorate up` here",
  )
})
