// The scenarios of test/scenarios.md with many processes on one machine. Processes, files and the
// authorization server are real.

import { setTimeout as sleep } from "node:timers/promises"

import { expect, test, vi } from "vitest"

import { lab } from "../cli/quorate.ts"
import { primaryAndIpcClients, letAnswer, program, startServer, HOLD_ANSWERS } from "./programs.ts"

const CLIS = 24

test(
  "two dozen commands that start after the token has expired make one request",
  { tags: "long" },
  async () => {
    const one = await lab()
    const minted = await one.server.mint()
    await one.setUp()
    const past = Math.floor(Date.now() / 1_000) - 60
    await one.runWithInput(
      JSON.stringify({ ...minted, expires_at: past }),
      "login",
      "--import",
      "-",
    )

    const runs = await Promise.all(
      Array.from({ length: CLIS }, () => one.start("token", "--timeout", "100").ended),
    )

    expect(runs.filter(({ code }) => code !== 0)).toEqual([])
    expect(new Set(runs.map(({ stdout }) => stdout)).size).toBe(1)
    expect(one.server.counters()).toMatchObject({ posts: 1, refreshes: 1, tokensSentTwice: 0 })
  },
)

test(
  "a process that was stopped for three generations uses the newest token, and never sends an old one",
  { tags: "long" },
  async () => {
    const at = await startServer()
    const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 2)
    const [stopped, awake] = ipcClients
    stopped?.signal("SIGSTOP")
    for (const generation of [2, 3, 4]) {
      expect((await awake?.token({ mode: "force" }))?.generation).toBe(generation)
    }

    stopped?.signal("SIGCONT")
    await vi.waitFor(async () => expect((await stopped?.token())?.generation).toBe(4))
    expect(at.server.counters()).toMatchObject({ posts: 3, tokensSentTwice: 0 })

    // The same happens to an IPC client that becomes the primary process with its old memory.
    stopped?.signal("SIGSTOP")
    expect((await awake?.token({ mode: "force" }))?.generation).toBe(5)
    await Promise.all([primary.kill(), awake?.kill()])
    stopped?.signal("SIGCONT")
    // The fifth token is still in the IPC client's socket. If the IPC client asks for a new one
    // before it has read that, it gets the fifth.
    const generation = (await stopped?.token({ mode: "force" }))?.generation ?? 0
    expect([5, 6]).toContain(generation)
    expect(at.server.counters()).toMatchObject({ posts: generation - 1, tokensSentTwice: 0 })
  },
)

test(
  "a rejected token, a forced refresh and a new process during a request share one refresh",
  { tags: "long" },
  async () => {
    const at = await startServer(HOLD_ANSWERS)
    const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 1)
    const { accessToken } = await primary.token()
    const forced = primary.token({ mode: "force" })
    await vi.waitFor(() => expect(at.server.counters().inFlight).toBe(1))
    const newcomer = program()
    const rejected = ipcClients[0]?.token({ rejected: accessToken })
    await newcomer.open(at.profile)

    const late = newcomer.token({ rejected: accessToken })
    letAnswer(at.server)
    const tokens = await Promise.all([forced, rejected, late])

    expect(tokens.map((token) => token?.generation)).toEqual([2, 2, 2])
    expect(at.server.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
  },
)

test(
  "killing a process that asked for a refresh does not stop the refresh for the others",
  { tags: "long" },
  async () => {
    const at = await startServer(HOLD_ANSWERS)
    const { guests: ipcClients } = await primaryAndIpcClients(at, 2)
    const [impatient, patient] = ipcClients
    const asked = impatient?.token({ mode: "force" })
    void asked?.catch(() => {})
    await vi.waitFor(() => expect(at.server.counters().inFlight).toBe(1))

    await impatient?.kill()
    letAnswer(at.server)

    await vi.waitFor(async () => expect((await patient?.token())?.generation).toBe(2))
    await sleep(100)
    expect(at.server.counters()).toMatchObject({ posts: 1, refreshes: 1, tokensSentTwice: 0 })
  },
)

test(
  "after a login in one process all running processes use the new login",
  { tags: "long" },
  async () => {
    const at = await startServer()
    const { host: primary, guests: ipcClients } = await primaryAndIpcClients(at, 2)
    const old = await primary.token()

    await ipcClients[0]?.login(at.server)

    const everybody = [primary, ...ipcClients]
    await vi.waitFor(async () => {
      const tokens = await Promise.all(everybody.map((one) => one.token()))
      expect(tokens.map(({ epoch }) => epoch)).toEqual([2, 2, 2])
      expect(tokens.some(({ accessToken }) => accessToken === old.accessToken)).toBe(false)
    })
    expect(at.server.counters().posts).toBe(0)
  },
)
