/** The model behind the demonstration's page, and what the page derives from it. */

import * as fc from "fast-check"
import { expect, test } from "vitest"

import { Events } from "../../cluster/demo/web/events.ts"
import { lineOf } from "../../cluster/demo/web/log.ts"
import { type Facts, type Model, modelOf } from "../../cluster/demo/web/model.ts"
import { allOrders, obstacleTo } from "../../cluster/demo/web/orders.ts"
import { WORDS } from "../../cluster/demo/web/page/words.ts"
import type { Harm, Line } from "../../cluster/demo/web/picture.ts"
import { viewOf } from "../../cluster/demo/web/view.ts"
import type { HeldLogin, MemberReport } from "../../cluster/harness/protocol.ts"
import { BARRIER } from "../../src/core/refresh/barrier.ts"
import { encodeEntry } from "../../src/io/wire/entries.ts"
import { encodeSigned } from "../../src/io/wire/signed.ts"

const NAMES = ["a", "b", "c", "d", "e"]
const NOW_MS = 1_000

type Changes = Partial<MemberReport> & {
  readonly harm?: Harm | null
  readonly shared?: Partial<HeldLogin>
  readonly own?: Partial<HeldLogin>
}
/** The changes for single members, and under `all` those for every member. */
type Cluster = Readonly<Record<string, Changes>>

const LOGIN: HeldLogin = {
  epoch: 1,
  generation: 3,
  expiresAtMs: 9_000,
  hash: "old",
  isRefreshedHere: false,
  isInDoubt: false,
  stage: "ready",
  cause: null,
}
const KILLED = { harm: "killed" } as const
const inTerm = (term: number, lastIndex = 20) => ({ term, lastTerm: term, lastIndex })

/** Without changes, all five vote and `a` leads. */
function factsOf(cluster: Cluster, nowMs = NOW_MS): Facts {
  const members = NAMES.map((name) => {
    const { harm = null, own, shared, ...changes } = { ...cluster["all"], ...cluster[name] }
    const login = { ...LOGIN, ...shared }
    const seen = {
      ...login,
      role: name === "a" ? "leader" : "follower",
      leader: "a",
      holder: null,
      voters: NAMES,
      raft: inTerm(1),
      logins: { shared: login, standby: own === undefined ? null : { ...LOGIN, ...own } },
      ...changes,
    } as MemberReport
    return { name, harm, seen }
  })
  return { members, isServerOnline: true, nowMs }
}

const model = (cluster: Cluster, nowMs?: number): Model => modelOf(factsOf(cluster, nowMs), null)

/** Returns the events of a cluster that begins without changes. */
function eventsOf(...clusters: readonly Cluster[]): readonly string[] {
  const events = new Events()
  let last: Model | null = null
  for (const cluster of [{}, ...clusters]) {
    last = modelOf(factsOf(cluster), last)
    events.received(last, [])
    events.modelChanged(last)
  }
  return events.story.slice(1).map(({ what, who }) => [what, who].join(" ").trim())
}

test.each(["killed", "frozen", "cut", "asleep"] as const)(
  "a leader that is %s isn't shown as the leader",
  (harm) => {
    expect(model({ a: { harm } })).toMatchObject({ leader: null, situation: "idle" })
  },
)

test("a leader that hasn't heard of a later term isn't shown as the leader", () => {
  expect(model({ b: { raft: inTerm(2) } }).leader).toBeNull()
  expect(model({ b: { raft: inTerm(2), role: "leader" } }).leader).toBe("b")
})

test("an election isn't a lost quorum", () => {
  const electing = { a: KILLED, b: { role: "candidate", quorum: false } }
  const elected = { all: { raft: inTerm(2) }, a: KILLED, b: { role: "leader" } }

  expect(viewOf(model(electing)).said.en.title).toBe("Electing a leader")
  expect(eventsOf(electing, elected)).toEqual(["leaderless a", "elected b"])
})

test("members whose refresh has to wait aren't said to hold an election", () => {
  const waiting = (cause: string) =>
    model({ all: { shared: { stage: "connecting", cause, expiresAtMs: 500 } }, a: KILLED })
      .situation

  expect(["earlier_request", "no_quorum"].map(waiting)).toEqual(["held", "electing"])
})

test("learners don't count for the quorum, and a lost quorum is the headline", () => {
  const view = viewOf(model({ all: { voters: ["a", "b", "c"] }, a: KILLED, b: KILLED }))

  expect(view.members.map(({ isVoter }) => isVoter)).toEqual([true, true, true, false, false])
  expect(view.said.en.title).toBe("Quorum lost: 1 of 3 voters connected, 2 needed")
})

test("a change of the voters names the member, and an outdated member doesn't undo it", () => {
  const demoted = { all: { voters: ["a", "b", "c", "d"], raft: inTerm(1, 21) }, e: KILLED }
  const [before, after] = [NAMES, NAMES.slice(0, 4)].map((voters) => ({
    voters,
    learners: NAMES.slice(voters.length),
  }))
  const line = (from = before!, config = after!): Line =>
    lineOf({ type: "config", index: 21, term: 1, config }, from)

  expect(eventsOf(demoted, { all: KILLED, e: { harm: null } })).toEqual([
    "demoted e",
    "leaderless a",
    "lost-quorum",
  ])
  expect([line(), line(after, before)]).toMatchObject([
    { kind: "learner", who: "e" },
    { kind: "voter", who: "e" },
  ])
})

test("with all members down, the page knows nothing, and their return is no login", () => {
  const view = viewOf(model({ all: { harm: "frozen" } }))

  expect(view).toMatchObject({ situation: "down", raft: null, leader: null, generation: 0 })
  expect(view.members.filter((one) => "isVoter" in one || one.generation !== null)).toEqual([])
  expect(eventsOf({ all: KILLED }, { all: { shared: { epoch: 0 } } }, {})).toEqual([
    "leaderless a",
    "lost-quorum",
    "down",
    "quorum",
    "leads a",
  ])
})

test("the centre shows the generation of the current login", () => {
  const old = { harm: "cut", shared: { generation: 10 } } as const
  const view = viewOf(model({ all: { shared: { epoch: 2, generation: 1 } }, e: old }))

  expect(view.generation).toBe(1)
  expect(view.members.at(-1)).toMatchObject({ generation: null, hasOldLogin: true })
})

test("a failed refresh doesn't make a valid token invalid", () => {
  const failed = { all: KILLED, b: { harm: null, stage: "connecting" } } as const
  const expired = { all: KILLED, b: { harm: null, shared: { expiresAtMs: 500 } } }

  expect([model(failed).step, model(expired).step]).toEqual(["cached", "backoff"])
  expect(eventsOf(failed, expired, {}).filter((one) => /stage|ready/.test(one))).toEqual([
    "stage",
    "ready",
  ])
})

test("a member on its standby login is followed until the quorum is back", () => {
  const standby = { harm: null, standby: "active", expiresAtMs: 5_000 } as const
  const alone = { all: KILLED, b: { harm: null }, c: standby }

  expect(model(alone)).toMatchObject({ focus: { name: "c" }, step: "local", expiresAtMs: 5_000 })
  expect(model({ c: standby })).toMatchObject({ isOnStandby: false, expiresAtMs: 9_000 })
  expect(eventsOf(alone, { c: { standby: "ready" } }).at(-1)).toBe("rejoined c")
})

test.each(["refreshing", "retrying"] as const)("only the lock holder is shown as %s", (stage) => {
  const stages = (expiresAtMs: number) =>
    viewOf(model({ all: { stage, holder: "b", expiresAtMs } })).members.map((one) => one.stage)

  expect(stages(2_000)).toEqual(["ready", stage, "ready", "ready", "ready"])
  expect(stages(500)).toEqual([null, stage, null, null, null])
})

test("the headline stays the same while members retry at a server that is offline", () => {
  const titles = (["ready", "refreshing", "retrying", "connecting"] as const).map((stage) => {
    const facts = factsOf({ all: { shared: { stage, cause: "ECONNREFUSED" } } })
    return JSON.stringify(viewOf(modelOf({ ...facts, isServerOnline: false }, null)).said)
  })

  expect(new Set(titles).size).toBe(1)
})

test("the wait after a resend is explained, and its barrier is no logout", () => {
  const mark = { by: "a", atMs: 0, after: { number: 0, hash: "0" } }
  const data = encodeSigned({ mark, signature: new Uint8Array(64), entry: encodeEntry(BARRIER) })
  const line = lineOf(
    { type: "app", id: "", index: 1, term: 1, data },
    { voters: [], learners: [] },
  )

  expect(model({ c: { shared: { cause: "earlier_request" } } }).situation).toBe("held")
  expect(line.kind).toBe("barrier")
})

test("a pause shows its time left before any member wants a refresh, and ends with its login", () => {
  const detail = (epoch: number, nowMs: number): string | null => {
    const pause = { epoch, generation: 3, untilMs: 8_000 }
    return viewOf(modelOf({ ...factsOf({}, nowMs), pause }, null)).said.en.detail
  }

  expect([detail(1, 1_000), detail(1, 5_500)].map((one) => /\d+ s/.exec(one ?? "")?.[0])).toEqual([
    "7 s",
    "3 s",
  ])
  expect([detail(1, 8_000), detail(0, 1_000)].join()).not.toContain("resend")
})

test("a pause without a leader says that the election waits too", () => {
  const detail = (cluster: Cluster): string | null => {
    const pause = { epoch: 1, generation: 3, untilMs: 8_000 }
    return viewOf(modelOf({ ...factsOf(cluster), pause }, null)).said.en.detail
  }

  expect(detail({ a: KILLED })).toMatch(/another 7 s.*the election waits/)
  expect(detail({})).not.toContain("election")
})

test("without a quorum, the headline names an expired standby token and an offline server", () => {
  const said = (expiresAtMs: number, isServerOnline: boolean): string => {
    const facts = factsOf({ all: KILLED, c: { harm: null, standby: "active", expiresAtMs } })
    return Object.values(viewOf(modelOf({ ...facts, isServerOnline }, null)).said.en).join(" ")
  }

  expect(said(500, false)).toMatch(/standby login has expired.*server is offline/)
  expect(said(5_000, true)).not.toMatch(/expired|offline/)
})

test("the election before the first model isn't dated", () => {
  const events = new Events()

  events.modelChanged(model({}))

  expect(events.story).toMatchObject([{ what: "leads", who: "a", number: 1 }])
})

test("a member with an older token isn't shown as ready", () => {
  const { members } = viewOf(model({ c: { shared: { generation: 1 } } }))

  expect(members.map(({ stage }) => stage)).toEqual(["ready", "ready", null, "ready", "ready"])
})

test("a token's life begins when a member first has it", () => {
  const later = modelOf(factsOf({}, 5_000), model({}))

  expect(viewOf(later).life).toEqual({ fromMs: NOW_MS, untilMs: 9_000 })
})

test("a member that a committer hosts can lead, unless another leads a known term", () => {
  const hosted = { raft: undefined }

  expect(model({ a: hosted }).leader).toBe("a")
  expect(model({ a: hosted, b: { role: "leader" } }).leader).toBe("b")
})

test("each refresh of the server is one event, timed until a member has its token", () => {
  const events = new Events()
  const issue = (token: number, successor: number, access: string, atMs: number): void =>
    events.issued({ token, successor, hashes: { access, refresh: "" } }, atMs, atMs + 5)
  const result = { kind: "result", epoch: 2, generation: 2, who: "d" } as Line

  events.loggedIn("a", 1, 0)
  issue(1, 2, "second", 100)
  events.received(model({}, 120), [])
  expect(events.story.at(-1)).toMatchObject({ what: "issued-shared", number: 2, ms: null })
  events.received(model({ a: { shared: { hash: "second" } } }, 140), [])
  events.received(model({ b: { shared: { hash: "second", isRefreshedHere: true } } }, 150), [])
  issue(3, 4, "standby", 200)
  events.received(model({ c: { own: { hash: "standby" } } }, 230), [])
  events.loggedIn("a", 5, 40_000)
  issue(5, 6, "next login", 46_000)
  events.received(model({ a: { shared: { hash: "next login", epoch: 2 } } }, 46_050), [result])

  expect(events.story.map(({ ms, number, what, who }) => [what, who, number, ms])).toEqual([
    ["login", "a", null, null],
    ["refreshed", "b", 2, 40],
    ["local", "c", null, 30],
    ["login", "a", null, null],
    ["refreshed", "d", 2, 50],
  ])
  expect(events.refreshes.map(({ ms }) => ms)).toEqual([40, 50])
})

test("in any state, the headline is complete, and names only buttons that work", async () => {
  const member = fc.record({
    harm: fc.constantFrom(null, null, null, "killed", "cut", "frozen", "starting"),
    role: fc.constantFrom("follower", "follower", "leader", "candidate"),
    standby: fc.constantFrom(undefined, "ready", "active", "needed"),
    holder: fc.constantFrom(null, "a"),
    shared: fc.record({
      stage: fc.constantFrom("ready", "ready", "connecting", "relogin"),
      expiresAtMs: fc.constantFrom(500, 9_000),
      isInDoubt: fc.boolean(),
    }),
  })
  const cluster = fc.record(Object.fromEntries(NAMES.map((name) => [name, member])))

  const check = fc.property(cluster, fc.boolean(), (members, isServerOnline) => {
    const one = modelOf({ ...factsOf(members), isServerOnline }, null)
    const possible = allOrders(NAMES).filter((order) => obstacleTo(order, one) === null)
    for (const language of ["en", "zh"] as const) {
      const said = Object.values(viewOf(one).said[language]).join(" ")
      const named = said.match(/(?<=“)[^”]+/g) ?? []
      const labels = possible.map((order) => WORDS[language][`do.${order.do}`])
      expect(said).not.toMatch(/\{|(?:title|detail|advice)\./)
      expect(
        named.filter((label) => !labels.includes(label)),
        said,
      ).toEqual([])
    }
  })

  await fc.assert(check, { numRuns: 500 })
})
