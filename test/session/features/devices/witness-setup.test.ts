// When `setWitnessStorage` reports success.

import { expect, test } from "vitest"

import { STORAGE_WITNESS_KEY } from "../../../../src/core/refresh/state/member-id.ts"
import { describeError } from "../../../../src/core/status/describe-error.ts"
import type { ClusterStatus } from "../../../../src/session/contracts/types.ts"
import {
  areVotesComing,
  setupState,
  waitForWitness,
} from "../../../../src/session/features/devices/witness-setup.ts"

/** The desk leads, and is connected to the laptop and the storage. */
function statusWith(role: "learner" | "voter"): ClusterStatus {
  const member = { capability: "full", connected: true, lastSeen: 1, role, self: false }
  return {
    stage: "ready",
    cause: null,
    quorum: true,
    leader: "desk",
    suspects: [],
    storageWitness: role === "voter" ? "ok" : "pending",
    members: [
      { ...member, id: "desk", name: "desk", role: "voter", self: true },
      { ...member, id: "laptop", name: "laptop" },
      { ...member, id: `${STORAGE_WITNESS_KEY}.1`, name: "storage", capability: "witness" },
    ],
  } as unknown as ClusterStatus
}

const wait = (status: ClusterStatus): Promise<void> =>
  waitForWitness({ status: () => status }, status, new AbortController().signal, { withinMs: 0 })

test("a setup with three voters succeeds", async () => {
  await expect(wait(statusWith("voter"))).resolves.toBeUndefined()
})

test("a setup that still has one voter when the time is up fails", async () => {
  await expect(wait(statusWith("learner"))).rejects.toMatchObject({
    code: "NO_QUORUM",
    kind: "retryable",
  })
})

test("only with two devices is the other one, which leads, known to have the URL", () => {
  const two = { ...statusWith("learner"), leader: "laptop" }
  const third = { ...two.members[1], id: "tablet", name: "tablet" }
  const three = { ...two, members: [...two.members, third] } as ClusterStatus
  const before = { ...two, storageWitness: "not_configured" } as const

  expect(setupState(before, two)).toBe("pending")
  expect(setupState(before, three)).toBe("needs-other-device")
})

test("after the other device has exited, a pairing waits only for a storage that has its vote", () => {
  const alone = (role: "learner" | "voter", storageWitness: string): boolean => {
    const status = statusWith(role)
    const members = status.members.map((one) => ({ ...one, connected: one.self }))
    return areVotesComing({ ...status, members, storageWitness })
  }

  expect(alone("voter", "pending")).toBe(true)
  expect(alone("voter", "denied")).toBe(false)
  expect(alone("learner", "pending")).toBe(false)
  expect(areVotesComing(statusWith("learner"))).toBe(true)
  expect(areVotesComing(statusWith("voter"))).toBe(false)
})

test("a pairing waits for a new witness's first object, but not for a storage that denies access", () => {
  const waits = ["missing", "unreadable", "denied", undefined].map((storageWitness) =>
    areVotesComing({ ...statusWith("learner"), storageWitness }),
  )

  expect(waits).toEqual([true, true, false, false])
})

test("a newcomer without the storage's URL waits for its vote too", () => {
  const waits = (["learner", "voter"] as const).map((role) =>
    areVotesComing({ ...statusWith(role), storageWitness: "not_configured" }),
  )

  expect(waits).toEqual([true, false])
})

test("a request for a vote that reaches no voter says that it still takes effect", async () => {
  const two = statusWith("voter")
  const away = two.members.map((one) => ({
    ...one,
    connected: one.name === "storage",
    self: false,
  }))
  const third = { ...two.members[0]!, id: "third", name: "third", role: "learner" } as const
  const status = { ...two, members: [...away, third] }
  const { signal } = new AbortController()

  const asked = waitForWitness({ status: () => status }, status, signal, {
    vote: true,
    withinMs: 0,
  })

  await expect(asked).rejects.toMatchObject({ code: "NO_QUORUM", problem: "vote_pending" })
  expect((await asked.catch(describeError))?.text).toContain("gets its vote when it next meets")
})
