import { expect, test } from "vitest"
import { emptyAuditLog, auditLine, withLine } from "../../../../src/core/refresh/state/audit-log.ts"
import { transitiveInvitees, invitersOf } from "../../../../src/core/refresh/state/inviters.ts"
import type { AuditLog, LogEntry, MemberId } from "../../../../src/core/refresh/types.ts"

type MemberChange = readonly [by: MemberId, what: "admit" | "remove", member: MemberId]

function ledgerOf(...said: readonly MemberChange[]): AuditLog {
  let auditLog = emptyAuditLog("c")
  for (const [by, what, id] of said) {
    const member = { id, name: id, capability: "full", encryptionKey: new Uint8Array() } as const
    const entry: LogEntry =
      what === "admit"
        ? { type: what, member, wraps: [], replaces: null, atMs: 0 }
        : { type: what, member: id, holderIsGone: false }
    const text = auditLine(entry, { by, atMs: 0, after: auditLog.start }, "")
    auditLog = withLine(auditLog, { text, signature: new Uint8Array(), hash: "" })
  }
  return auditLog
}

const listed = (auditLog: AuditLog): readonly string[] =>
  [...invitersOf(auditLog)].map(([key, { by }]) => `${by} ${key}`)

test("the audit log shows which member invited which", () => {
  expect(listed(ledgerOf(["a.1", "admit", "b.1"], ["b.1", "admit", "c.1"]))).toEqual([
    "a.1 b",
    "b.1 c",
  ])
})

test("a member that readmits a device which lost its store does not count as its inviter", () => {
  const said = ledgerOf(["a.1", "admit", "b.1"], ["c.1", "admit", "b.2"], ["c.1", "admit", "a.2"])

  expect(listed(said)).toEqual(["a.1 b"])
})

test("a device that was removed or left counts as invited by the member that admits it next", () => {
  const said = ledgerOf(
    ["a.1", "admit", "b.1"],
    ["a.1", "remove", "b.1"],
    ["c.1", "admit", "b.2"],
    ["a.1", "admit", "d.1"],
    ["d.1", "remove", "d.1"],
  )

  expect(listed(said)).toEqual(["c.1 b"])
})

test("a line of the audit log that cannot be read does not hide who invited whom", () => {
  const auditLog = ledgerOf(["a.1", "admit", "b.1"])
  const lines = ['["admit"', '["admit",1,2,3,4,5]'].map((text) => ({
    text,
    signature: new Uint8Array(),
    hash: "",
  }))

  expect(listed({ ...auditLog, lines: [...lines, ...auditLog.lines] })).toEqual(["a.1 b"])
})

test("the devices that a removed one had invited are found through all generations, up to those that stay", () => {
  const device = (id: MemberId, invitedBy?: MemberId) => ({ id, invitedBy, self: id === "me.1" })
  const devices = [
    device("founder.1"),
    device("grandchild.1", "child.1"),
    device("child.1", "thief.1"),
    device("me.1", "thief.1"),
    device("mine.1", "me.1"),
    device("kept.1", "thief.1"),
    device("theirs.1", "kept.1"),
  ]

  // The removed device has another id now (`thief.2`), but the devices that `thief.1` invited are
  // still found.
  const found = transitiveInvitees(["thief.2"], devices, ["kept.1"])

  expect(found.map(({ id }) => id)).toEqual(["child.1", "grandchild.1"])
})
