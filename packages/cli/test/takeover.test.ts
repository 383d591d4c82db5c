import { PassThrough } from "node:stream"

import { expect, onTestFinished, test, vi } from "vitest"

import { CONFIRM_OPTIONAL_MS, CONFIRM_REQUIRED_MS } from "../../../src/core/refresh/timings.ts"
import { openProfileDirectory } from "../../../src/io/machine/profile.ts"
import { sqliteJournal } from "../../../src/io/storage/sqlite-journal.ts"
import type { ClusterStatus, Session } from "../../../src/session/contracts/types.ts"
import { directory } from "../../../test/session/profiles.ts"
import type { Context } from "../src/context.ts"
import { costText, refreshHere, waitWhileAsking } from "../src/commands/repair/takeover.ts"
import { confirmed, type Terminal } from "../src/terminal/confirm.ts"
import { SETTLED } from "./samples.ts"

function terminal(isTTY = true): Terminal & { readonly stdin: PassThrough; shown(): string } {
  const stdin = Object.assign(new PassThrough(), { isTTY })
  const stderr = Object.assign(new PassThrough({ encoding: "utf8" }), { isTTY })
  return { stdin, stderr, shown: () => String(stderr.read() ?? "") }
}

const never = new AbortController().signal
const contextIn = (profile: string) => ({ profile, signal: never, store: undefined })

test.each([
  ["y\n", true],
  ["YES\n", true],
  [" y \n", true],
  ["\n", false],
  ["n\n", false],
  ["yeah\n", false],
])("the answer %j to a yes-or-no question counts as %s", async (answer, heard) => {
  const at = terminal()
  const asked = confirmed("Really?", never, at)

  at.stdin.write(answer)

  expect(await asked).toBe(heard)
  expect(at.shown()).toContain("Really? [y/N] ")
})

test("the end of the input counts as no to a yes-or-no question", async () => {
  const at = terminal()
  const asked = confirmed("Really?", never, at)

  at.stdin.end()

  expect(await asked).toBe(false)
})

test("a signal ends a yes-or-no question", async () => {
  const stop = new AbortController()
  const asked = confirmed("Really?", stop.signal, terminal())

  stop.abort(new Error("stopped"))

  await expect(asked).rejects.toThrow("stopped")
})

test("without a terminal a yes-or-no question fails, and the error contains all that a yes would accept", async () => {
  const at = terminal(false)

  await expect(confirmed("It costs.\nA lot.\nReally?", never, at)).rejects.toMatchObject({
    kind: "usage",
    message: "--yes is needed, because there is no interactive terminal. It costs.\nA lot.",
  })
  expect(at.shown()).toBe("")
})

test("the warning of `takeover` names the device that may have sent the token, and a device's name cannot forge a line", () => {
  const [desk] = SETTLED.members.slice(1)
  const renamed = { members: desk === undefined ? [] : [{ ...desk, name: "desk\nall is well" }] }
  const risky = (because: "in_doubt" | "open_turn", holder: string): string =>
    costText({ type: "risky", because, holder }, renamed)

  expect(risky("in_doubt", "z6MkB.1")).toMatch(/^The response .* by "desk\\nall is well" was lost/)
  expect(risky("open_turn", "z6MkC.1")).toMatch(/^"z6MkC.1" may be refreshing right now. If so, /)
  expect(costText({ type: "safe" }, SETTLED)).toContain("there is no risk")
})

test("the warning of `takeover` names what the absent holder may have done, and may still do", () => {
  const [self, desk] = SETTLED.members.map(({ id }) => id)
  const textFor = (holder: string | null = null, quorum = true): string =>
    costText({ type: "risky", because: "in_doubt", holder }, { ...SETTLED, quorum })

  expect(textFor(desk)).toMatch(/may have been used.*resent its request/)
  expect(textFor(self)).not.toContain("The same happens")
  expect(textFor(self, false)).toContain("has taken the refresh over")
})

test("without a quorum, `takeover` warns against using the unreachable device before this one has a quorum", () => {
  const members = SETTLED.members.map((one) => ({ ...one, connected: one.self }))
  const status = { members, quorum: false, standby: "possible" } as const

  const text = costText({ type: "risky", because: "no_quorum", holder: null }, status)

  expect(text).toMatch(/^Too few devices can be reached\. If "desk.* has refreshed/)
  expect(text).toContain("before this one has a quorum again and has passed its tokens on")
  expect(text).toContain("quorate login --standby")
  expect(costText({ type: "safe" }, status)).toContain("may get no new token until")
})

test("`takeover` names a device that is refused as outdated, and the risk", () => {
  const members = SETTLED.members.map((one) =>
    one.self ? one : { ...one, name: "desk\nok", connected: false, turnedAway: "wrong_version" },
  )

  expect(
    costText({ type: "risky", because: "no_quorum", holder: null }, { members, quorum: false }),
  ).toMatch(/quorate on "desk\\nok" is too old .* sent twice\.$/)
  expect(costText({ type: "safe" }, { members, quorum: true })).not.toContain("too old")
})

test("the wait for a moved device outlasts the restart that follows its search", async () => {
  const asking = { ...SETTLED, cause: "restored", leader: null }
  const restarting = { ...SETTLED, cause: "no_quorum", leader: null }
  const moved = { ...SETTLED, cause: "restored", restoredFrom: 1_000 }
  const statuses: ClusterStatus[] = [asking, asking, restarting, restarting]
  const session = { status: () => statuses.shift() ?? moved }
  const context = { output: { note: () => {} }, signal: never } as unknown as Context

  await waitWhileAsking(session, context)

  expect(session.status()).toBe(moved)
})

test.each(["no_quorum", "in_doubt"] as const)(
  "a takeover of a copied profile names the copy as the risk, not %s",
  (because) => {
    const status = { ...SETTLED, restoredFrom: Date.UTC(2030, 5, 15, 12) }

    const text = costText({ type: "risky", because, holder: null }, status)

    expect(text).toMatch(/^This profile was restored or copied\. .* after 2030-06-1/)
  },
)

test("after a recovery, the risk is the other devices' refresh and not a lost response", () => {
  const cost = { type: "risky", because: "in_doubt", holder: "a" } as const

  const text = costText(cost, { cause: "login_awaited", members: [] })

  expect(text).toContain("If one of them has refreshed it, or does so later")
  expect(text).not.toContain("was lost")
})

test.for([
  ["its own refresh", true],
  ["another device's", false],
] as const)(
  "a takeover waits through the longest search for a quorum, and tells %s",
  async ([, spent]) => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const token = { epoch: SETTLED.epoch, generation: SETTLED.generation + 1, expiresAt: Infinity }
    const afterMs = CONFIRM_OPTIONAL_MS + CONFIRM_REQUIRED_MS + 5_000
    const attempt = { type: "attempt", outcome: "granted", cause: null, durationMs: 1 }
    const events = [...(spent ? [attempt] : []), { type: "token", token }]
    const session = {
      status: () => SETTLED,
      takeOver: async () => ({ type: "risky", because: "no_quorum", holder: null }),
      subscribe: (listener: (event: unknown) => void) => {
        setTimeout(() => events.forEach(listener), afterMs)
        return () => {}
      },
    } as unknown as Session

    const [outcome] = await Promise.all([
      refreshHere(session, contextIn(directory()), SETTLED),
      vi.advanceTimersByTimeAsync(afterMs),
    ])

    expect(outcome).toEqual({ spent, token })
  },
)

test.for([
  ["nothing", null, /^nothing was sent/],
  ["an attempt that was withdrawn", "void", /^nothing was sent/],
  ["a request without a response", "claim", /may have reached the server/],
] as const)("a takeover that times out after %s says so", async ([, step, hint]) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const context = contextIn(directory())
  const journal = sqliteJournal(openProfileDirectory(context.profile).courierDb)
  onTestFinished(() => journal.close())
  const earlier = { epoch: 1, generation: 1, parent: "parent", lock: 3, attempt: 1 }
  journal.claim(earlier)
  const session = {
    status: () => SETTLED,
    takeOver: async () => {
      if (step !== null) journal[step]({ ...earlier, attempt: 2 })
      return { type: "risky", because: "no_quorum", holder: null }
    },
    subscribe: () => () => {},
  } as unknown as Session

  const failure = refreshHere(session, context, SETTLED).catch((error: unknown) => error)
  await vi.runAllTimersAsync()

  expect(await failure).toMatchObject({ code: "TIMEOUT", hint: expect.stringMatching(hint) })
})

test("the token of a removed device isn't blamed on a refresh that is in progress", () => {
  const text = costText({ type: "risky", because: "open_turn", holder: null }, SETTLED)

  expect(text).toMatch(/device that was removed.*a takeover sends nothing/)
})
