import { expect, test } from "vitest"

import { STORAGE_WITNESS_KEY } from "../../../src/core/refresh/state/member-id.ts"
import {
  type ClusterStatus,
  describeDevices,
  type MemberStatus,
  stageTexts,
} from "../../../src/index.ts"
import { INITIAL_CLUSTER_STATUS } from "../../../src/io/wire/status-fields.ts"

const NOON = new Date(2026, 4, 4, 12, 1).getTime()
const member = (name: string, changes: Partial<MemberStatus> = {}): MemberStatus => ({
  id: name,
  name,
  role: "voter",
  capability: "full",
  connected: true,
  generation: 7,
  lastSeen: NOON,
  self: false,
  ...changes,
})
const SELF = member("here", { self: true })
const statusOf = (
  other: Partial<MemberStatus>,
  changes: Partial<ClusterStatus> = {},
): ClusterStatus => ({
  ...INITIAL_CLUSTER_STATUS,
  stage: "ready",
  cause: null,
  quorum: true,
  members: [SELF, member("desk", other), member(`${STORAGE_WITNESS_KEY}.1`)],
  ...changes,
})

test("the storage witness isn't listed, and only the other device can be removed", () => {
  expect(describeDevices(statusOf({}))).toMatchObject([
    { name: "here", self: true, text: "This device", actions: [] },
    { name: "desk", self: false, actions: [{ type: "remove", members: ["desk"] }] },
  ])
})

test.for<[Partial<MemberStatus>, Partial<ClusterStatus>, string, string, string]>([
  [{}, {}, "connected", "Connected", "已连接"],
  [{}, { holder: "desk" }, "refreshing", "Refreshing the login...", "正在刷新登录..."],
  [{}, { holder: "desk", inDoubtSince: 1 }, "connected", "Connected", "已连接"],
  [{ generation: 6 }, {}, "catching-up", "Catching up...", "正在同步..."],
  [{ connected: false }, {}, "away", "Last active 2026-05-04 12:01", "上次活动于 2026-05-04 12:01"],
  [{ connected: false, lastSeen: null }, {}, "away", "Not connected", "未连接"],
  [{ connected: false, turnedAway: "wrong_version" }, {}, "refused", "Can't connect", "无法连接"],
])("a device with %j and %j is %s", ([other, changes, state, english, chinese]) => {
  const status = statusOf(other, changes)
  expect(describeDevices(status)[1]).toMatchObject({
    state,
    text: expect.stringContaining(english),
  })
  expect(describeDevices(status, stageTexts("zh-CN"))[1]?.text).toContain(chinese)
})

test("no removal is offered where it would fail", () => {
  const reader = [{ ...SELF, capability: "owner-only" } as const, member("desk")]
  for (const changes of [{ quorum: false }, { members: reader }])
    expect(describeDevices(statusOf({}, changes))[1]?.actions).toEqual([])
  expect(describeDevices(statusOf({}, { stage: "relogin", cause: "removed" }))).toEqual([])
})

test("the warning names a holder of the refresh lock only if its refresh won't end soon", () => {
  const warningOf = (connected: boolean) =>
    describeDevices(statusOf({ connected }, { holder: "desk" }))[1]?.actions[0]?.warning
  expect(warningOf(false)).toContain("desk has begun a refresh")
  expect(warningOf(true)).not.toContain("has begun a refresh")
})
