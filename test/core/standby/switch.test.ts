import { describe, expect, test } from "vitest"

import type { MemberStatus } from "../../../src/core/ports/coordinator.ts"
import {
  type ClusterFacts,
  clusterFacts,
  type MemberReport,
  type SharedState,
} from "../../../src/core/standby/cluster-state.ts"
import {
  decideLoginSwitch,
  type LoginKind,
  type SwitchFacts,
} from "../../../src/core/standby/switch.ts"

type Changes = Partial<SwitchFacts>

const cluster = (state: SharedState, rest: Partial<ClusterFacts> = {}): Changes => ({
  cluster: {
    state,
    isInMinority: false,
    isFullPeer: true,
    hasOtherFault: false,
    isLoggedOut: false,
    ...rest,
  },
})
const waited = (waitedMs: number, hasFailed = false): Changes => ({
  wait: { waitedMs, hasFailed },
  lacksToken: true,
})
const alone = (noQuorumMs: number): Changes => ({
  ...cluster("no-quorum", { isInMinority: true }),
  noQuorumMs,
})
const NO_QUORUM = cluster("no-quorum")
const VALID: Changes = { standby: { canRefresh: true, hasValidToken: true, isOnlyLogin: false } }
const REJECTED: Changes = {
  standby: { canRefresh: false, hasValidToken: false, isOnlyLogin: false },
}
const NONE: Changes = { standby: null }
const NO_LOGIN: Changes = { hasSharedToken: false, lacksToken: true, standby: null }
const ONLY: Changes = { standby: { canRefresh: true, hasValidToken: false, isOnlyLogin: true } }
const FRESH: Changes = { hasFreshSharedToken: true }

/** A healthy cluster, and a standby login whose access token has expired. */
const USUAL = {
  ...cluster("available"),
  noQuorumMs: null,
  hasSharedToken: true,
  hasFreshSharedToken: false,
  standby: { canRefresh: true, hasValidToken: false, isOnlyLogin: false },
  wait: null,
  lacksToken: false,
  isUrgent: false,
  mayOffer: true,
} as SwitchFacts

/** The state, the reported value, and the logins that are asked to refresh. */
function outcome(served: LoginKind, changes: readonly Changes[]): string {
  const facts = Object.assign({ ...USUAL }, ...changes) as SwitchFacts
  const { refreshesShared, refreshesStandby, report, state } = decideLoginSwitch(served, facts)
  const refreshes = [refreshesShared && "+shared", refreshesStandby && "+standby"]
  return [state, report ?? "-", ...refreshes].filter(Boolean).join(" ")
}

describe("the switch", () => {
  test.each<[string, Changes[], string]>([
    ["a healthy cluster", [], "shared ready"],
    ["a slow refresh", [VALID, waited(60_000)], "shared ready"],
    ["no quorum, and nobody waits", [VALID, alone(60_000)], "shared ready"],
    ["an election", [NO_QUORUM, VALID, waited(3_999)], "shared ready"],
    ["no leader in time", [NO_QUORUM, waited(4_000)], "leaving ready +standby"],
    ["the standby token arrives", [NO_QUORUM, VALID, waited(4_000)], "standby active +standby"],
    ["a short time in a minority", [alone(3_999), waited(0)], "shared ready"],
    ["a long time in a minority", [alone(4_000), waited(0)], "leaving ready +standby"],
    ["an idle majority", [NO_QUORUM, { noQuorumMs: 60_000 }, waited(0)], "shared ready"],
    ["a lost lock holder", [cluster("awaits-member"), waited(4_000)], "leaving ready +standby"],
    ["a new standby login", [NO_QUORUM, VALID, { isUrgent: true }], "standby active"],
    ["an ended login, and nobody waits", [cluster("ended"), VALID], "shared ready"],
    ["an ended login", [cluster("ended"), waited(0)], "leaving ready +standby"],
    ["an ended login, and no other", [cluster("ended"), NONE, waited(0, true)], "stranded -"],
    ["no login, just after the start", [alone(3_999), NO_LOGIN], "shared possible"],
    ["no login, and nobody in reach", [alone(4_000), NO_LOGIN], "stranded needed"],
    [
      "a logout in a minority",
      [alone(0), NO_LOGIN, cluster("no-quorum", { isInMinority: true, isLoggedOut: true })],
      "stranded needed",
    ],
    ["no login, and no leader", [NO_QUORUM, NO_LOGIN, { noQuorumMs: 30_000 }], "stranded needed"],
    ["a logout with a quorum", [NO_LOGIN, cluster("ended", { isLoggedOut: true })], "shared -"],
    ["a login after the logout", [alone(0), NO_LOGIN, ONLY], "standby active"],
    ["no standby login", [NO_QUORUM, NONE], "shared possible"],
    ["a rejected standby login", [NO_QUORUM, REJECTED, waited(4_000)], "stranded possible"],
    ["a failed call", [NO_QUORUM, NONE, waited(4_000, true)], "stranded needed"],
    [
      "a call that fails during an election",
      [NO_QUORUM, NONE, waited(500, true)],
      "shared possible",
    ],
    ["a failed call in a minority", [alone(4_000), NONE, waited(0, true)], "stranded needed"],
    [
      "a failed call that only forced a refresh",
      [NO_QUORUM, NONE, waited(4_000, true), { lacksToken: false }],
      "stranded possible",
    ],
    [
      "a call that fails for a lost lock holder",
      [cluster("awaits-member"), NONE, waited(4_000, true)],
      "stranded needed",
    ],
    ["a caller that doesn't wait", [NO_QUORUM, NONE, waited(30_000)], "stranded needed"],
    ["a forbidden offer", [NO_QUORUM, NONE, waited(120_000), { mayOffer: false }], "stranded -"],
    ["a witness", [cluster("no-quorum", { isFullPeer: false }), NONE], "shared -"],
    ["a failing server", [cluster("no-quorum", { hasOtherFault: true }), NONE], "shared -"],
  ])("on the shared login: %s", (_, changes, expected) => {
    expect(outcome("shared", changes)).toBe(expected)
  })

  test.each<[string, Changes[], string]>([
    ["still no quorum", [NO_QUORUM], "standby active"],
    ["a process that has just started", [alone(1_999), waited(1_999)], "standby active"],
    ["the cluster had time to connect", [alone(2_000), waited(0)], "standby active +standby"],
    ["a peer shows a newer token", [NO_QUORUM, FRESH], "standby active"],
    ["a newer token, and no other", [NO_QUORUM, FRESH, REJECTED], "shared possible"],
    ["the quorum returns", [waited(0)], "returning active +shared"],
    ["the cluster is slow", [waited(4_000)], "returning active +shared +standby"],
    ["the shared login has ended", [cluster("ended"), FRESH, waited(0)], "standby active +standby"],
    ["the shared token arrives", [FRESH], "shared ready"],
    ["the standby login is rejected", [NO_QUORUM, REJECTED], "exhausted possible"],
    [
      "its last token doesn't work",
      [NO_QUORUM, REJECTED, { lacksToken: true }],
      "exhausted needed",
    ],
    ["the standby login is deleted", [NONE], "shared -"],
  ])("on the standby login: %s", (_, changes, expected) => {
    expect(outcome("standby", changes)).toBe(expected)
  })
})

describe("the facts of a member's report", () => {
  const member = (id: string, connected: boolean): MemberStatus => ({
    id,
    name: id,
    role: "voter",
    capability: "full",
    connected,
    generation: null,
    lastSeen: null,
    self: id === "self",
  })
  const members = [member("self", false), member("near", true), member("far", false)]
  const usual: MemberReport = { stage: "ready", cause: null, quorum: true, suspects: [], members }

  test.each<[Partial<MemberReport>, SharedState]>([
    [{}, "available"],
    [{ quorum: false }, "no-quorum"],
    [{ stage: "refreshing", suspects: ["self", "near"] }, "available"],
    [{ stage: "refreshing", suspects: ["far"] }, "awaits-member"],
    [{ stage: "relogin", cause: "stuck", suspects: ["far"] }, "awaits-member"],
    [{ stage: "relogin", cause: "invalid_grant" }, "ended"],
    [{ stage: "relogin", cause: "logged_out", suspects: ["far"] }, "ended"],
  ])("%j is %s", (changes, state) => {
    expect(clusterFacts({ ...usual, ...changes }).state).toBe(state)
  })

  test("half of the voters are a minority", () => {
    expect(clusterFacts(usual).isInMinority).toBe(false)
    const four = [...members, member("off", false)]
    expect(clusterFacts({ ...usual, members: four }).isInMinority).toBe(true)
  })
})
