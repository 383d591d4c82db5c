// Two members without a leader ask each other before they refresh without the lock.

import { expect, test } from "vitest"

import type { WireMessage } from "../../../src/core/ports/transport.ts"
import { PeerCheck, type PeerCheckOptions } from "../../../src/member/refresh/peer-check.ts"
import { LOGIN, member, state } from "../../core/refresh/fixtures.ts"

const PAIR = { epoch: 1, generation: 1 }

/** A member whose messages wait in `outbox`, until the test delivers them in order. */
function memberOf(self: string, peer: string) {
  const outbox: WireMessage[] = []
  let isPlanned = false
  const check = new PeerCheck({
    self,
    clock: { nowMs: () => 0, timer: () => () => {} },
    networkStart: { ageMs: Infinity, after: (work: () => unknown) => work() },
    peers: { isConnected: () => true, isUpdated: () => true },
    runner: { status: { leader: null } },
    stateMachine: { state: { ...state(LOGIN), members: [member(self), member(peer)] } },
    storage: { readBlob: () => null },
    transport: { send: (_: string, message: WireMessage) => outbox.push(message) },
    isSending: () => false,
    plansToSend: () => isPlanned,
  } as unknown as PeerCheckOptions)
  return {
    outbox,
    isPlanned: () => isPlanned,
    plan() {
      isPlanned = true
      void check.ask(PAIR, Infinity)
    },
    receive(message: WireMessage) {
      if (message.type !== "survey") return check.received(peer, message)
      check.surveyed(peer)
      outbox.push({ type: "position" } as WireMessage)
    },
    sends: () => check.knowledge(PAIR, false, { sleeps: 0 }) === "nothing-newer",
  }
}

/** Returns how many members send, for each order of the steps that can follow these choices. */
function sendersAfter(choices: readonly number[]): readonly number[] {
  const [a, b] = [memberOf("a", "b"), memberOf("b", "a")]
  const stepsOf = (one: typeof a, other: typeof a) => [
    ...(one.isPlanned() ? [] : [() => one.plan()]),
    ...(other.outbox.length === 0 ? [] : [() => one.receive(other.outbox.shift()!)]),
  ]
  const steps = () => [...stepsOf(a, b), ...stepsOf(b, a)]
  for (const choice of choices) steps()[choice]!()
  if (steps().length === 0) return [Number(a.sends()) + Number(b.sends())]
  return steps().flatMap((_, choice) => sendersAfter([...choices, choice]))
}

test("exactly one of two members sends, however their questions interleave", () => {
  expect(new Set(sendersAfter([]))).toEqual(new Set([1]))
})
