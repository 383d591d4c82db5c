// An IPC client runs the commands of the cluster through the process that hosts the member.

import { Socket } from "node:net"
import { setImmediate as nextLoopPass } from "node:timers/promises"

import { expect, onTestFinished, test, vi } from "vitest"

import { QuorateError } from "../../../src/core/base/errors.ts"
import { systemClock } from "../../../src/io/machine/clock.ts"
import { VOTE_LEVEL } from "../../../src/io/machine/ipc/ipc-protocol.ts"
import { IpcClient, isValid } from "../../../src/member/remote/ipc-client.ts"
import type { CommandName } from "../../../src/core/ports/commands.ts"
import type { Coordinator } from "../../../src/core/ports/coordinator.ts"
import { EXAMPLES } from "../../io/machine/command-examples.ts"
import type { FakeMember } from "../../io/machine/fake-member.ts"
import { linkTo, serveMember, TOKEN } from "../../io/machine/ipc-helpers.ts"

async function guest(clock = systemClock): Promise<{
  readonly coordinator: Coordinator
  readonly member: FakeMember
}> {
  const { path, member } = await serveMember()
  const link = await linkTo(path)
  const coordinator = new IpcClient({
    link,
    clock,
    lost: () => {},
    successor: () => {},
  })
  onTestFinished(() => coordinator.close())
  return { coordinator, member }
}

test.each(Object.keys(EXAMPLES) as CommandName[])(
  "an IPC client's command %s reaches the primary process's member with its argument, and the response returns",
  async (command) => {
    const { coordinator, member } = await guest()
    const run = vi.spyOn(member, "run")
    const { answer, argument } = EXAMPLES[command]

    expect(await coordinator.run(command, argument)).toEqual(answer)
    expect(run.mock.calls).toEqual([[command, argument]])
  },
)

test("an IPC client doesn't let an older primary process admit a device that needs a vote", async () => {
  const { path, member } = await serveMember()
  const link = Object.assign(await linkTo(path), { level: VOTE_LEVEL - 1 })
  const client = new IpcClient({ link, clock: systemClock, lost: () => {}, successor: () => {} })
  onTestFinished(() => client.close())
  const run = vi.spyOn(member, "run")
  const { newcomer } = EXAMPLES.admit.argument

  await expect(client.run("admit", { newcomer, vote: true })).rejects.toMatchObject({
    problem: "third_device",
  })
  await client.run("admit", { newcomer, vote: false })

  expect(run.mock.calls).toEqual([["admit", { newcomer, vote: false }]])
})

test("an IPC client passes on that a confirmation should fail fast", async () => {
  const { coordinator, member } = await guest()
  const confirm = vi.spyOn(member, "confirmState")

  await coordinator.confirmState(true)
  await coordinator.confirmState()

  expect(confirm.mock.calls).toEqual([[true], [false]])
})

test("an IPC client accepts a missing answer to leave-ticket, and reports it as a defect for any other command", async () => {
  const { coordinator, member } = await guest()
  vi.spyOn(member, "run").mockResolvedValue(null)

  expect(await coordinator.run("leave-ticket", { lifetimeMs: 1_000 })).toBeNull()
  await expect(coordinator.run("revoke", {})).rejects.toMatchObject({ code: "INTERNAL" })
})

test.each(["removed", "no_quorum", "x".repeat(300), undefined])(
  "an error of the primary process keeps its cause (%#)",
  async (statusCause) => {
    const { coordinator, member } = await guest()
    const error = new QuorateError("NOT_A_MEMBER", "refused", "no", { hint: "ask", statusCause })
    vi.spyOn(member, "run").mockRejectedValue(error)

    const thrown = (await coordinator
      .run("leave", {})
      .catch((each: unknown) => each)) as QuorateError

    expect(thrown).toMatchObject({ code: "NOT_A_MEMBER", kind: "refused", hint: "ask" })
    expect(thrown.statusCause).toBe(statusCause)
  },
)

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await nextLoopPass()
}

test("an IPC client with a wall clock of its own accepts the token, and hears of a shorter life", async () => {
  const clock = { ...systemClock, wallMs: () => systemClock.wallMs() + 86_400_000 }
  const { coordinator, member } = await guest(clock)
  const valid: boolean[] = []
  coordinator.subscribe((event) => {
    if (event.type === "token") valid.push(isValid(event.token, clock))
  })

  for (const [at, leftMs] of [3_600_000, -1].entries()) {
    const expiry = { expiresAtMs: Date.now() + leftMs, endsAtUptimeMs: clock.uptimeMs() + leftMs }
    member.current = { ...TOKEN, ...expiry }
    member.tell({ type: "token", token: member.current })
    await vi.waitUntil(() => valid.length > at, 20_000)
  }

  expect(valid).toEqual([true, false])
})

// Thirty IPC clients that wait for one refresh share the processor with the primary process and its
// refresh worker.
test("until an IPC client has the token of a short refresh, it sends one message and gets one", async () => {
  const { coordinator, member } = await guest()
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] })
  onTestFinished(() => void vi.useRealTimers())
  const written = vi.spyOn(Socket.prototype, "write")
  onTestFinished(() => written.mockRestore())
  const demand = { epoch: 1, generation: 0, force: false }

  coordinator.demand(demand)
  await until(() => member.heard.length > 0)
  member.told = { stage: "refreshing" }
  member.tell({ type: "status", status: member.status() })
  vi.advanceTimersByTime(90)
  member.told = {}
  member.current = TOKEN
  member.tell({ type: "token", token: TOKEN })
  member.tell({ type: "status", status: member.status() })
  await until(() => coordinator.token() !== null)
  coordinator.used()

  expect(written).toHaveBeenCalledTimes(2)
  vi.advanceTimersByTime(1_000)
  await until(() => member.heard.includes("used"))
  expect(written).toHaveBeenCalledTimes(3)
  expect(member.heard).toEqual(["demand 1.0", "used"])
})

test("an IPC client that has just got a new status does not ask for it", async () => {
  const { coordinator, member } = await guest()
  const stages: string[] = []
  coordinator.subscribe((event) => event.type === "status" && stages.push(event.status.stage))
  const timer = vi.spyOn(systemClock, "timer")
  onTestFinished(() => timer.mockRestore())

  member.told = { stage: "refreshing" }
  member.tell({ type: "status", status: member.status() })

  await until(() => stages.length > 0)
  expect(stages).toEqual(["refreshing"])
  expect(timer).not.toHaveBeenCalled()
})

// Its fallback to the standby login depends on it, because the stage may stay the same.
test("an IPC client that hears of a lost member already has the status without that member", async () => {
  const { coordinator, member } = await guest()
  const quorums: boolean[] = []
  coordinator.subscribe(
    ({ type }) => type === "member" && quorums.push(coordinator.status().quorum),
  )

  member.told = { quorum: false }
  member.tell({ type: "member", id: "m.2", connected: false })

  await until(() => quorums.length > 0)
  expect(quorums).toEqual([false])
})

test("an IPC client that closes tells the primary process that its token was used", async () => {
  const { coordinator, member } = await guest()

  coordinator.used()
  await coordinator.close()

  await until(() => member.heard.length > 0)
  expect(member.heard).toEqual(["used"])
})

test("many callers of an IPC client share one look at the storage witness, and get its result", async () => {
  const { coordinator, member } = await guest()
  const readNews = vi.fn<() => Promise<void>>(async () => void (member.current = TOKEN))
  Object.assign(member, { readNews })
  await coordinator.readNews()
  expect(readNews).not.toHaveBeenCalled()
  member.told = { storageWitness: "ok" }
  await coordinator.suspend()

  await Promise.all(Array.from({ length: 50 }, async () => coordinator.readNews()))

  expect(readNews).toHaveBeenCalledOnce()
  expect(coordinator.token()).toEqual({ ...TOKEN, expiresAtMs: expect.any(Number) })
})

test("an IPC client has the confirmed state when the confirmation returns, or gets its error", async () => {
  const { coordinator, member } = await guest()
  const confirmState = vi.fn<() => Promise<boolean>>(async () => Boolean((member.current = TOKEN)))
  Object.assign(member, { confirmState })

  expect(await coordinator.confirmState()).toBe(true)
  expect(coordinator.token()).toEqual({ ...TOKEN, expiresAtMs: expect.any(Number) })
  confirmState.mockRejectedValue(new QuorateError("NO_QUORUM", "retryable", "too few"))
  await expect(coordinator.confirmState()).rejects.toMatchObject({ code: "NO_QUORUM" })
})
