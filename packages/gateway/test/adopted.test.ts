// Programs that were adopted, and logins that 0.3.0 was moving when it was killed.

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import {
  adoptedPrograms,
  clientForFile,
  expireProgramTokens,
  finishInterruptedMoves,
} from "../src/adopted.ts"
import { writeNote } from "../src/program-notes.ts"
import { placeholderFor, readOrCreateClientSecret } from "../src/clients.ts"
import { profileDirectory } from "../../../src/io/machine/profile.ts"
import { directory, open, server } from "../../../test/session/profiles.ts"

const PLACEHOLDER = "quorate-refresh-placeholder"

const settings = (refreshToken: string): string =>
  `[files]\ntoken = ${JSON.stringify({ refresh_token: refreshToken, expiry: "2030-01-02T03:04:05Z" })}\n`

/** 0.3.0 was killed while it moved a login from `file` into the cluster. */
async function cutOff(refreshToken = PLACEHOLDER) {
  const as = await server()
  const profile = directory()
  const session = await open({ profile, provider: { issuer: as.issuer, clientId: as.clientId } })
  const [clients, file] = [join(profile, "gateway"), join(directory(), "rclone.conf")]
  mkdirSync(clients)
  writeFileSync(file, settings(refreshToken))
  const place = { file, at: "/files/token/refresh_token", standIn: PLACEHOLDER }
  const record = join(clients, ".moving")
  writeFileSync(record, JSON.stringify({ ...place, tokens: await as.mint(), epoch: 0 }))
  return { as, clients, file, record, session }
}

test("a login that 0.3.0 had not finished moving gets into the cluster once", async () => {
  const { as, clients, record, session } = await cutOff()
  const left = readFileSync(record)

  await finishInterruptedMoves(clients, session)
  expect(await session.getToken({ mode: "force" })).toMatchObject({ epoch: 1, generation: 2 })
  // The gateway of 0.3.0 may have been killed before it removed the record.
  writeFileSync(record, left)
  await finishInterruptedMoves(clients, session)

  expect(existsSync(record)).toBe(false)
  expect(await session.getToken({ mode: "force" })).toMatchObject({ epoch: 1, generation: 3 })
  expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
})

test("a login that the program has refreshed in the meantime stays with the program", async () => {
  const { clients, file, record, session } = await cutOff("newer")

  await finishInterruptedMoves(clients, session)

  expect([existsSync(record), session.status().epoch]).toEqual([false, 0])
  expect(readFileSync(file, "utf8")).toBe(settings("newer"))
  // The lock's name begins with that of the record.
  expect(existsSync(`${record}.lock`)).toBe(true)
})

test("a login whose file was renamed waits until a program shows its placeholder", async () => {
  const { clients, file, record, session } = await cutOff()
  renameSync(file, `${file}.old`)

  await expect(finishInterruptedMoves(clients, session)).rejects.toMatchObject({
    code: "NO_QUORUM",
  })
  await expect(finishInterruptedMoves(clients, session, "another")).rejects.toMatchObject({
    code: "NO_QUORUM",
  })
  await finishInterruptedMoves(clients, session, PLACEHOLDER)

  expect(existsSync(record)).toBe(false)
  expect(await session.getToken()).toMatchObject({ epoch: 1 })
})

test("after a new login, adopted programs treat their access token as expired", async () => {
  const profile = profileDirectory(directory())
  const { gatewayClients } = profile
  const file = join(directory(), "rclone.conf")
  const client = clientForFile(file)
  const text = settings(placeholderFor(gatewayClients, client))
  writeFileSync(file, text)
  readOrCreateClientSecret(gatewayClients, "adopted.by-0.3.0.12345678")
  writeNote(gatewayClients, client, { file })

  await expireProgramTokens(profile)

  expect(readFileSync(file, "utf8")).toBe(text.replace("2030-", "2000-"))
  expect(adoptedPrograms(profile)).toEqual([
    { client: "adopted.by-0.3.0.12345678", file: null },
    { client, file },
  ])
})
