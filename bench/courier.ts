/**
 * Measures what it costs that a refresh request is sent by a process of its own, the courier. The
 * same request is sent by the host itself, by a courier that was started in advance, by one that
 * has sent a request before, and by one that must be started first. The time runs from the order to
 * send until the host has the recorded answer. The couriers run the program of the published
 * package.
 */

import { mkdtempSync, rmSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { DetachedCourier } from "../src/member/courier/detached.ts"
import { identityFrom } from "../src/io/crypto/identity.ts"
import { nodeCrypto } from "../src/io/crypto/node-crypto.ts"
import { connectEarly } from "../src/io/oauth/early-connection.ts"
import { sendExchange } from "../src/io/oauth/exchange.ts"
import { systemClock } from "../src/io/machine/clock.ts"
import { machineLock } from "../src/io/machine/lock.ts"
import { profileDirectory } from "../src/io/machine/profile.ts"
import type { Courier } from "../src/core/ports/courier.ts"
import { sqliteJournal } from "../src/io/storage/sqlite-journal.ts"
import { buildPackage, PACKAGE } from "./package.ts"
import { head, type Line, medianOf, print, row, short } from "./table.ts"

/** Times in ms, one for each round. */
interface CourierReport {
  readonly inline: readonly number[]
  readonly foreseen: readonly number[]
  readonly again: readonly number[]
  readonly cold: readonly number[]
}

/** In this time a courier that was started in advance is ready and has connected. */
const FORESIGHT_MS = 400

export async function couriers(rounds: number): Promise<readonly Line[]> {
  print(
    `One POST, from the order to send until the host has the recorded answer: ${rounds} times each`,
  )
  const { again, cold, foreseen, inline } = await measureCourier(rounds)
  head()
  row("by the host itself, connected ahead", inline)
  row("by a courier that was started in advance", foreseen)
  row("by a courier that has sent before", again)
  row("by a courier that is started for it", cold)
  const ms = (numbers: readonly number[]): string => `${short(medianOf(numbers))} ms`
  return [
    {
      measured: "a request carried by the courier: one that ran before; foreseen; started for it",
      result: [again, foreseen, cold].map(ms).join("; "),
      beside: { "Without a worker process": ms(inline) },
    },
  ]
}

async function measureCourier(rounds: number): Promise<CourierReport> {
  buildPackage()
  const server = createServer((_, response) => void response.end('{"access_token":"a"}'))
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const path = mkdtempSync(join(tmpdir(), "quorate-bench-"))
  const inline = courierAt(path, null)
  const times = {
    inline: [] as number[],
    foreseen: [] as number[],
    again: [] as number[],
    cold: [] as number[],
  }
  let turn = 0
  const carry = async (courier: Courier, ahead: boolean): Promise<number> => {
    if (ahead) {
      courier.dial(url)
      await pause(20)
    }
    const key = { epoch: 1, generation: 1, parent: "p", turn: (turn += 1), attempt: 1 }
    const startedAt = performance.now()
    const carried = await courier.send(key, { url, headers: [], body: "refresh_token=none" })
    const took = performance.now() - startedAt
    if (carried.type !== "answered") throw new Error(`a courier said ${carried.type}`)
    courier.forgetAnswer(key)
    return took
  }
  try {
    // The first round only warms up, and is not counted.
    for (let round = 0; round <= rounds; round += 1) {
      const unforeseen = courierAt(path)
      const ready = courierAt(path)
      const took = { inline: await carry(inline, true), cold: await carry(unforeseen, false) }
      ready.standBy()
      await pause(FORESIGHT_MS)
      const more = { foreseen: await carry(ready, true), again: await carry(ready, true) }
      unforeseen.close()
      ready.close()
      if (round === 0) continue
      times.inline.push(took.inline)
      times.cold.push(took.cold)
      times.foreseen.push(more.foreseen)
      times.again.push(more.again)
    }
    return times
  } finally {
    inline.close()
    server.close()
    rmSync(path, { recursive: true, force: true })
  }
}

function courierAt(path: string, program: string | null = PACKAGE.courier): Courier {
  const { courierDb, courierLock, hostLock } = profileDirectory(path)
  return new DetachedCourier({
    files: { journal: courierDb, lock: courierLock, hostLock },
    committer: [],
    program: program === null ? null : [program],
    journal: sqliteJournal(courierDb),
    lock: machineLock(courierLock),
    send: sendExchange,
    dial: connectEarly,
    crypto: nodeCrypto,
    identity: identityFrom(nodeCrypto.randomBytes(64)),
    clock: systemClock,
  })
}
