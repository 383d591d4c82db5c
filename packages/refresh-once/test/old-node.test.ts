import { expect, onTestFinished, test } from "vitest"

import { refreshOnce } from "../src/index.ts"
import { refreshFile } from "../src/token-file/index.ts"

function reportVersions(versions: object): void {
  const real = Object.getOwnPropertyDescriptor(process, "versions")!
  Object.defineProperty(process, "versions", { ...real, value: versions })
  onTestFinished(() => void Object.defineProperty(process, "versions", real))
}

test("on a Node that is too old, both functions say so", async () => {
  reportVersions({ node: "22.20.0", electron: "39.0.0" })
  const sentence = "needs Node 24.11 or later, and this is 22.20.0: update Electron"

  expect(() => refreshOnce()).toThrow(sentence)
  await expect(
    refreshFile("a.json", { issuer: "https://as.example", clientId: "a" }),
  ).rejects.toThrow(sentence)
})

test("the version of Node that Deno reports doesn't count", () => {
  reportVersions({ node: "22.14.0", deno: "2.4.0" })

  expect(refreshOnce({ store: "memory" })).toBeTypeOf("function")
})
