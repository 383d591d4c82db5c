import { expect, test } from "vitest"

import { loginError, retryableError } from "../../../src/core/base/errors.ts"
import { type ClusterStatus, describeError, describeStage } from "../../../src/index.ts"
import { INITIAL_CLUSTER_STATUS } from "../../../src/io/wire/status-fields.ts"

const MEMBER = { role: "voter", capability: "full", generation: 1, lastSeen: 1 } as const
const members = [
  { ...MEMBER, id: "a", name: "desk", connected: false, self: false },
  { ...MEMBER, id: "b", name: "laptop", connected: true, self: true },
]
const needsUser = (changes: Partial<ClusterStatus>): boolean =>
  describeStage({ ...INITIAL_CLUSTER_STATUS, members, ...changes }).needsUser

test.for<Partial<ClusterStatus>>([
  { stage: "relogin", cause: "invalid_grant" },
  { stage: "relogin", cause: "stuck" },
  { stage: "relogin", cause: "removed" },
  { cause: "in_doubt", takeoverAdvised: true },
  { cause: "no_quorum", standby: "needed" },
  { cause: "no_quorum", storageWitness: "denied" },
  { cause: "restored", restoredFrom: 1 },
  { cause: "store_full" },
  { stage: "ready", cause: "invalid_client", stopsAt: 1 },
])("a person is needed for %j", (changes) => {
  expect(needsUser(changes)).toBe(true)
})

test.for<Partial<ClusterStatus>>([
  { stage: "ready", cause: null },
  { stage: "ready", cause: "no_quorum", stopsAt: 1 },
  { stage: "relogin", cause: "never_logged_in" },
  { stage: "relogin", cause: "logged_out" },
  { stage: "relogin", cause: "removed", hasLeft: true },
  { cause: null },
  { cause: "in_doubt" },
  { cause: "http_503" },
  { cause: "ECONNREFUSED", waitLength: "long" },
  { cause: "captive_portal" },
  { cause: "ERR_TLS_CERT_ALTNAME_INVALID" },
  { cause: "no_quorum", waitLength: "long" },
  { cause: "no_quorum", storageWitness: "unreachable" },
])("no person is needed for %j", (changes) => {
  expect(needsUser(changes)).toBe(false)
})

test("an error needs a person if only a login helps", () => {
  expect(describeError(loginError("LOGIN_REQUIRED", "ended")).needsUser).toBe(true)
  expect(describeError(retryableError("TIMEOUT", "late")).needsUser).toBe(false)
})
