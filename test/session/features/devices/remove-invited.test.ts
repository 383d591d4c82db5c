// With a stolen device, a thief can let in a second one, and with that a third.

import { expect, test } from "vitest"

import {
  membersWithUnknownInviter,
  removeInvited,
} from "../../../../src/session/features/devices/remove-invited.ts"
import type { RemovalOptions } from "../../../../src/session/contracts/types.ts"
import { Scenario } from "../../../../cluster/simulate/scenario/scenario.ts"

/**
 * The first device invites the second, which invites a third, which invites a fourth. Then the
 * second is removed.
 */
async function removeSecond(options: RemovalOptions) {
  const cluster = await Scenario.loggedIn({ members: 1 })
  for (const inviter of [0, 1, 2]) {
    await cluster.admit(inviter)
    await cluster.runFor(5_000)
  }
  const stolen = cluster.member(1).id
  await cluster.finish(cluster.at(0).remove(stolen, true))
  const removing = removeInvited(cluster.at(0), stolen, options)
  await cluster.finish(removing)
  const left = cluster.status(0).members.map(({ name }) => name)
  return { left, invited: (await removing).map(({ name, removed }) => [name, removed]) }
}

test("removing a compromised device also removes the devices that it invited, and the ones that those invited", async () => {
  expect(await removeSecond({ compromised: true, holderIsGone: true })).toEqual({
    left: ["m0"],
    invited: [
      ["m2", true],
      ["m3", true],
    ],
  })
})

test("removing a device keeps the devices that it invited, and names them", async () => {
  expect(await removeSecond({})).toEqual({
    left: ["m0", "m2", "m3"],
    invited: [
      ["m2", false],
      ["m3", false],
    ],
  })
})

test("if the log does not say who invited a device, the device is named, unless it is this one or should stay", async () => {
  const cluster = await Scenario.loggedIn({ members: 3 })
  await cluster.admit(0)
  await cluster.runFor(5_000)
  const [, founder, kept] = cluster.members.map(({ id }) => id)

  expect(membersWithUnknownInviter(cluster.status(0), [kept!]).map(({ id }) => id)).toEqual([
    founder,
  ])
})
