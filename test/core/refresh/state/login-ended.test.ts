import { expect, test } from "vitest"

import { hasLoginEndedIn } from "../../../../src/core/refresh/state/stored-use.ts"
import type { ClusterState } from "../../../../src/core/refresh/types.ts"

const settings = {
  clientId: "app",
  issuer: "https://as.example",
  tokenEndpoint: "https://as.example/token",
}
const login = (epoch: number, subject: string | null) =>
  ({
    epoch,
    provider: { settings },
    pair: { epoch, generation: 1, lineage: `token ${epoch}`, subject },
  }) as unknown as ClusterState

test.for([
  ["the same login", login(1, "ada"), "ada", false],
  ["a later login of the same subject", login(2, "ada"), "ada", false],
  ["a later login of another subject", login(2, "bob"), "ada", true],
  ["a later login without a subject", login(2, null), null, true],
  ["a later login at an unknown server", { ...login(2, "ada"), provider: null }, "ada", true],
  ["a logout", { ...login(2, "ada"), pair: null }, "ada", true],
] as const)("whether %s in the storage ends this device's login", ([, stored, own, hasEnded]) => {
  expect(hasLoginEndedIn(stored, login(1, own))).toBe(hasEnded)
})
