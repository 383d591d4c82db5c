// The checker's view of whether a member would have reached a quorum if it had tried.

import { expect, test } from "vitest"

import { MINUTE_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { Quorums } from "../../cluster/simulate/story/quorums.ts"
import { Apart } from "./storage-household.ts"

test("a storage that is rolled back during its removal brings no quorum", async () => {
  const apart = await Apart.paired()
  const { desk, home, storage } = apart
  const quorums = new Quorums(() => home.world)
  const backup = storage.object
  await apart.open(desk)
  await home.getToken(desk, { mode: "force" })
  expect(quorums.isInReach(desk.member)).toBe(true)

  const removal = { member: apart.witnessOf(desk), holderIsGone: false }
  desk.application.shared.run("remove", removal).catch(() => {})
  await home.until("the log has the removal", () => desk.status().storageWitness === undefined)
  storage.object = backup
  await home.runFor(MINUTE_MS)

  expect(desk.status()).toMatchObject({ quorum: false })
  expect(desk.status().storageWitness).toBeUndefined()
  expect(quorums.isInReach(desk.member)).toBe(false)
})
