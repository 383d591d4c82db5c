// A login whose primary process exits before it responds. The next one is a simulated member.

import { describe, expect, test } from "vitest"

import { Scenario } from "../../../../cluster/simulate/scenario/scenario.ts"
import { loginAnswer } from "../../../../cluster/simulate/story/login.ts"
import { memberClock } from "../../../../cluster/simulate/world/clock.ts"
import { QuorateError } from "../../../../src/core/base/errors.ts"
import type { LoginTokens } from "../../../../src/core/ports/commands.ts"
import type { Coordinator, CurrentToken } from "../../../../src/core/ports/coordinator.ts"
import { PrimaryProxy } from "../../../../src/session/process/election/failover.ts"
import { FakeMember } from "../../../io/machine/fake-member.ts"

const EXITED = new QuorateError("TIMEOUT", "retryable", "the primary process exited")

function newLogin(cluster: Scenario, isOwn?: boolean): LoginTokens {
  const tokens = loginAnswer(cluster.world.server.mint(cluster.nowMs), 600)
  return { tokens, issuedAtMs: cluster.wallMs, isOwn }
}

const commit = (cluster: Scenario, login: LoginTokens): Promise<CurrentToken> =>
  cluster.ask(0, (one) => one.login(login))

/** @param meanwhile what happens in the cluster before the next primary process is there. */
async function interruptedLogin(
  cluster: Scenario,
  login: LoginTokens,
  meanwhile: () => Promise<unknown> = async () => {},
  next: Coordinator = cluster.at(0),
): Promise<CurrentToken> {
  const proxy = new PrimaryProxy(memberClock(cluster.world.scheduler), async () => {})
  const exiting = new FakeMember()
  exiting.told = { epoch: cluster.status(0).epoch }
  exiting.failure = EXITED
  proxy.connect(exiting)
  const result = proxy.run("login", { login })
  proxy.disconnect()
  await meanwhile()
  proxy.connect(next)
  return cluster.finish(result)
}

async function expectNoReuse(cluster: Scenario): Promise<void> {
  await cluster.refresh(0)
  expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
}

describe.for([
  ["an interactive login", true],
  ["an import", undefined],
] as const)("%s", ([, isOwn]) => {
  test("is repeated if the first attempt was lost", async () => {
    const cluster = await Scenario.loggedIn()
    const login = newLogin(cluster, isOwn)

    const token = await interruptedLogin(cluster, login)

    expect(token).toMatchObject({ epoch: 2, accessToken: login.tokens.accessToken })
    await expectNoReuse(cluster)
  })

  test.for([0, 1])("succeeds if it was committed, and refreshed %i times", async (refreshes) => {
    const cluster = await Scenario.loggedIn()
    const login = newLogin(cluster, isOwn)

    const token = await interruptedLogin(cluster, login, async () => {
      await commit(cluster, login)
      if (refreshes > 0) await cluster.refresh(0)
    })

    expect(token).toMatchObject({ epoch: 2, generation: 1 + refreshes })
    await expectNoReuse(cluster)
  })

  test("doesn't come back after it was committed, used and logged out", async () => {
    const cluster = await Scenario.loggedIn()
    const login = newLogin(cluster, isOwn)

    const result = interruptedLogin(cluster, login, async () => {
      await commit(cluster, login)
      await cluster.refresh(0)
      await cluster.ask(1, (one) => one.run("logout", {}))
    })

    await expect(result).rejects.toThrow("another login was committed first")
    expect(cluster.at(0).token()).toBeNull()
  })

  test("doesn't replace a login that the next primary process hasn't heard of yet", async () => {
    const cluster = await Scenario.loggedIn()
    const [behind = "", ...others] = cluster.members.map(({ id }) => id)
    const [login, newer] = [newLogin(cluster, isOwn), newLogin(cluster, isOwn)]

    const result = interruptedLogin(cluster, login, async () => {
      cluster.world.network.partition([[behind], others])
      await cluster.ask(1, (one) => one.login(newer))
      cluster.world.network.heal()
    })

    await expect(result).rejects.toThrow("another login was committed first")
    expect(cluster.at(0).token()?.accessToken).toBe(newer.tokens.accessToken)
  })
})

test("the repeated import of a file that was imported long ago brings no used token back", async () => {
  const cluster = await Scenario.loggedIn()
  const login = newLogin(cluster)
  await commit(cluster, login)
  for (let round = 0; round < 3; round += 1) await cluster.refresh(0)

  const token = await interruptedLogin(cluster, login)

  expect(token).toMatchObject({ epoch: 2, generation: 4 })
  await expectNoReuse(cluster)
})

test("a login that returns from a program's file keeps the epoch that it must follow", async () => {
  const cluster = await Scenario.loggedIn()

  const result = interruptedLogin(cluster, { ...newLogin(cluster), after: 0 })

  await expect(result).rejects.toThrow("another login was committed first")
})

test("the caller learns of the exit if the next primary process is too old for the repetition", async () => {
  const cluster = await Scenario.loggedIn()
  const old = new FakeMember()
  old.failure = new QuorateError("HOST_BUSY", "retryable", "too old")

  await expect(interruptedLogin(cluster, newLogin(cluster), undefined, old)).rejects.toBe(EXITED)

  expect(old.heard).toEqual(["login"])
})
