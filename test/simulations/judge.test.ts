// The judge of the seeds with default options must be independent of the code that it judges, and
// each of its rules must find a bug without the help of the other checkers.

import { readFileSync } from "node:fs"

import { describe, expect, test } from "vitest"

import { Judge } from "../../cluster/simulate/story/judge.ts"
import { hasDefaults } from "../../cluster/simulate/story/plan.ts"
import { judgeSeed } from "../../cluster/simulate/story/story.ts"
import { TODAY } from "../../cluster/simulate/world/member-release.ts"
import type { ClusterCoordinatorOptions } from "../../src/member/coordinator.ts"

const sourceOf = (name: string): string =>
  readFileSync(new URL(`../../cluster/simulate/story/${name}`, import.meta.url), "utf8")

test("the judge imports nothing", () => {
  expect(sourceOf("judge.ts")).not.toMatch(/\b(import|require)\b|\bfrom "/)
})

const DAY_JUDGES = [
  "call-judge",
  "status-judge",
  "obstacles",
  "excuses",
  "grades",
  "server-failures",
]

test.each(DAY_JUDGES)("%s.ts imports no code but that of the other judges", (name) => {
  const source = sourceOf(`../days/${name}.ts`)
  const code = source.replaceAll(/^import type .*/gm, "")
  const imported = [...code.matchAll(/(?:from |import ?\(?)"(.+)"/g)].map(([, path]) => path)

  expect(source).not.toContain("/src/")
  expect(DAY_JUDGES.map((one) => `./${one}.ts`)).toEqual(expect.arrayContaining(imported))
})

test("what informs the judge imports nothing from src, and reads no log line, message or disk", () => {
  const source = sourceOf("hearing.ts")
  const imported = [...source.matchAll(/(?:from |import ?\(?)"(.+)"/g)].map(([, path]) => path)

  expect(imported).toEqual([
    "../world/server.ts",
    "../world/watch.ts",
    "../world/world.ts",
    "../days/call-judge.ts",
    "./judge.ts",
  ])
  expect(source).not.toMatch(/\b(logged|message|bytes|wrote|recorded)[:(]|\.disk\b/)
})

describe("the judge's rules", () => {
  /** m0 has logged in, and the server has replaced the first token. */
  function refreshed(isDestroyed: boolean): Judge {
    const judge = new Judge()
    judge.loginRequested("m0", "first")()
    judge.served("m0", "first")
    judge.processed({ device: "m0", refreshToken: "first", successor: "second", isDestroyed })
    judge.faultsStopped()
    return judge
  }

  test("a token may be sent again only if the story destroyed the response", () => {
    expect(refreshed(true).received("m0", "first")).toBe(null)
    expect(refreshed(false).received("m0", "first")).toMatch(/^rule 1/)
  })

  test("a response isn't destroyed if a caller got its token", () => {
    const judge = refreshed(true)
    judge.served("m1", "second")

    expect(judge.received("m0", "first")).toMatch(/^rule 1/)
    expect(judge.lacks("m0", "first")).toMatch(/^rule 2/)
  })

  test("a device needs a token from after the faults, unless the login is lost or over", () => {
    const judge = refreshed(false)
    expect(judge.lacks("m1", null)).toMatch(/^rule 2/)
    expect(judge.lacks("m1", "second")).toMatch(/^rule 2/)

    judge.processed({ device: "m0", refreshToken: "second", successor: "new", isDestroyed: false })
    expect(judge.lacks("m1", "new")).toBe(null)

    judge.revoked("new")
    expect(judge.lacks("m1", null)).toBe(null)
    expect(refreshed(true).lacks("m1", null)).toBe(null)
  })

  test("a device that catches up doesn't bring back a login that a later one has replaced", () => {
    const judge = refreshed(false)
    judge.loginRequested("m0", "interrupted")
    judge.died("m0")
    judge.loginRequested("m0", "slow")
    judge.loginRequested("m1", "later")()
    judge.served("m1", "later")

    judge.served("m0", "interrupted")
    expect(judge.working()).toBe("later")
    judge.served("m0", "slow")
    expect(judge.working()).toBe("slow")
  })

  test("a login that is still in progress may outlast a logout, but a complete one may not", () => {
    const judge = refreshed(false)
    judge.loginRequested("m1", "in progress")
    judge.logoutRequested("m1")()

    expect(judge.served("m1", "in progress")).toBe(null)
    expect(judge.served("m1", "first")).toMatch(/^rule 3/)
  })

  test("a logout may end a login that begins before its command returns, but no later one", () => {
    const judge = refreshed(false)
    const succeeded = judge.logoutRequested("m0")
    judge.loginRequested("m1", "overlapping")()
    judge.served("m1", "overlapping")
    succeeded()
    expect(judge.working()).toBe(null)

    judge.loginRequested("m1", "later")()
    judge.served("m1", "later")
    expect(judge.working()).toBe("later")
  })

  test("a logout that has failed ends no login until a device says so", () => {
    const judge = refreshed(false)
    judge.logoutRequested("m0")
    expect(judge.lacks("m1", null)).toMatch(/^rule 2/)

    judge.reached("m0", "logout")
    expect(judge.lacks("m1", null)).toBe(null)
  })

  test("a logout ends the logins that were made before it, and a removal ends all", () => {
    const judge = refreshed(false)
    const succeeded = judge.logoutRequested("m0")
    judge.loginRequested("m0", "next")
    succeeded()

    expect(judge.served("m0", "second")).toMatch(/^rule 3/)
    expect(judge.served("m1", "second")).toBe(null)
    expect(judge.served("m0", "next")).toBe(null)

    judge.reached("m0", "removal")
    expect(judge.served("m0", "next")).toMatch(/^rule 3/)
  })
})

type Bug = (options: ClusterCoordinatorOptions) => Partial<ClusterCoordinatorOptions>

const withPolicy =
  (changed: Partial<ClusterCoordinatorOptions["refreshPolicy"]>): Bug =>
  ({ refreshPolicy }) => ({ refreshPolicy: { ...refreshPolicy, ...changed } })

const BUGS: readonly (readonly [rule: number, what: string, bug: Bug])[] = [
  [1, "a member without a quorum refreshes without consent", withPolicy({ fallback: "eager" })],
  [2, "a request that never arrived is not sent again", withPolicy({ lastResort: "ask" })],
  [
    3,
    "a logout is forgotten at a restart",
    ({ storage }) => ({
      storage: {
        ...storage,
        readBlob: (name) => (name.startsWith("logout") ? null : storage.readBlob(name)),
      },
    }),
  ],
]
const SEEDS = Array.from({ length: 600 }, (_, seed) => seed).filter(hasDefaults)

test.for(BUGS)("rule %i finds a seeded bug: %s", { tags: "full" }, async ([rule, , bug]) => {
  const faulty: typeof TODAY = {
    ...TODAY,
    coordinator: (options) => TODAY.coordinator({ ...options, ...bug(options) }),
  }
  for (const seed of SEEDS) {
    const { violations } = await judgeSeed(seed, faulty)
    if (violations.length === 0) continue

    expect(violations[0]).toContain(`the judge's rule ${rule}`)
    expect((await judgeSeed(seed, TODAY)).violations).toEqual([])
    return
  }
  expect.fail("no seed finds the bug")
})
