// If a server repeats its responses, the next request brings the new tokens, whichever processes
// were killed, even the refresh worker.

import { setTimeout as sleep } from "node:timers/promises"

import { expect, test, vi } from "vitest"

import { refreshWorkersOf } from "../../../cluster/processes.ts"
import { visit } from "../cli/person.ts"
import { type Lab, lab } from "../cli/quorate.ts"

/** `KILLS=200 npx vitest run test/process/refresh-worker/repeated.test.ts` tests more kills. */
const KILLS = Number(process.env["KILLS"] ?? 3)

/** The policy comes from the server's metadata, not from the options. */
async function loggedIn(): Promise<Lab> {
  const one = await lab({ replayPolicy: { type: "idempotent" } })
  one.environment = { DISPLAY: "", WAYLAND_DISPLAY: "" }
  await one.init()
  const login = one.start("login", "--browser")
  await visit(await login.printsNote(/log in at (\S+)\n/))
  expect(await login.ended).toMatchObject({ code: 0 })
  return one
}

test(
  "if a server repeats its responses, a login survives the death of the program and its refresh worker",
  { tags: "full", timeout: 30_000 + KILLS * 10_000 },
  async () => {
    const one = await loggedIn()
    for (let generation = 2; generation < 2 + KILLS; generation += 1) {
      one.server.knobs.delayAfterCommitMs = Infinity
      const killed = one.start("token", "--force")
      await vi.waitFor(() => expect(one.server.counters().inFlight).toBe(1))
      await sleep((generation * 7) % 40)
      const pid = killed.process.pid ?? 0
      for (const worker of refreshWorkersOf(pid)) process.kill(worker.pid, "SIGKILL")
      killed.process.kill("SIGKILL")
      await killed.ended
      one.server.knobs.delayAfterCommitMs = 0

      const next = await one.json("token", "--force")

      expect(next).toMatchObject({ code: 0, value: { generation } })
    }
    expect(one.server.counters()).toMatchObject({ refreshes: KILLS, familiesRevoked: 0 })
  },
)
