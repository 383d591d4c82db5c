// Some logins need more than the refresh token in each refresh. Devices that weren't updated can't
// read the additional fields. So they must send no refresh, and must not bring back a token that
// was already used.

import { expect, test } from "vitest"

import type { RefreshParameters } from "../../src/core/oauth/types.ts"
import { packageVersion } from "../../src/io/package/version.ts"
import { hasRefreshParameters } from "../../src/core/ports/crypto.ts"
import { TODAY } from "../../cluster/simulate/world/member-release.ts"
import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { releasedMembers } from "./released-member.ts"

const TERMS = { parameters: [["resource", "https://api.example/"]] } as const
/** The release that today's source will become. */
const NEXT = { ...TODAY, version: packageVersion() }
const released = await releasedMembers()

/**
 * Makes a cluster of two members with today's program and one with the release, which is the last.
 * All have the login.
 */
async function mixed(program: (typeof released)[number]): Promise<Scenario> {
  const programs = [TODAY]
  const cluster = new Scenario({ programs })
  cluster.member(0).start()
  cluster.member(1).start()
  programs[0] = program
  cluster.member(2).start()
  await loggedIn(cluster, TERMS)
  return cluster
}

async function loggedIn(cluster: Scenario, refreshParameters?: RefreshParameters): Promise<void> {
  await cluster.until("there is a leader", () =>
    cluster.running.every((one) => one.status().leader !== null),
  )
  await cluster.login(0, { terms: refreshParameters })
  await cluster.until("all have the login", () => cluster.all("1.1"))
  await cluster.until("it is on the disk", () => cluster.state(0).pair !== null)
}

/**
 * If the server repeats its responses, members of today add a secret to a login that all of them
 * can read.
 */
const IDEMPOTENT = { policy: { type: "idempotent" } } as const

const unable = released.filter(({ level }) => level < 2)

test.each(unable)(
  "a device of $version sends no refresh token that has refresh parameters",
  async (old) => {
    const cluster = await mixed(old)

    cluster.demand(2, true)
    await cluster.until("it had a turn", () => cluster.state(0).failures > 0)

    expect(cluster.member(2).program).toBe(old)
    expect(cluster.state(0).lastFailure).toBe("prepare_failed")
    expect(cluster.world.server.counts.posts).toBe(0)
  },
)

test.each(released)(
  "beside a device of $version a login with refresh parameters is refreshed",
  async (old) => {
    const cluster = await mixed(old)

    for (const head of ["1.2", "1.3", "1.4"]) {
      cluster.demand(2, true)
      cluster.demand(0, true)
      await cluster.until("all have the new token", () => cluster.all(head), 300_000)
    }

    expect(cluster.world.server.counts).toMatchObject({ refreshes: 3, rejected: 0, sentTwice: 0 })
  },
)

/** 0.3.0 is the first release that can read a login's secret. */
const withoutSecrets = released.filter(({ version }) => version === "0.1.0" || version === "0.2.0")

test.each(withoutSecrets)("beside a device of $version a new login has no secret", async (old) => {
  const programs = [NEXT]
  const cluster = new Scenario({ ...IDEMPOTENT, programs })
  cluster.member(0).start()
  cluster.member(1).start()
  programs[0] = old
  cluster.member(2).start()
  await loggedIn(cluster)

  cluster.demand(2, true)
  await cluster.until("all have the new token", () => cluster.all("1.2"))

  expect(hasRefreshParameters(cluster.state(0).pair!.refreshBox)).toBe(false)
})

test.each(withoutSecrets)(
  "a device of $version that joins later sends no refresh token of a login with a secret, and the others refresh it",
  async (old) => {
    const programs = [NEXT]
    const cluster = new Scenario({ ...IDEMPOTENT, members: 2, programs })
    for (const member of cluster.members) member.start()
    await loggedIn(cluster)
    programs[0] = old
    const newcomer = await cluster.admit(1)
    await cluster.until("it has the login", () => cluster.all("1.1"))

    cluster.demand(newcomer, true)
    await cluster.until("it had a turn", () => cluster.state(0).failures > 0)
    const { posts } = cluster.world.server.counts
    cluster.demand(0, true)
    await cluster.until("all have the new token", () => cluster.all("1.2"), 300_000)

    expect(hasRefreshParameters(cluster.state(0).pair!.refreshBox)).toBe(true)
    expect([posts, cluster.world.server.counts.posts]).toEqual([0, 1])
  },
)
