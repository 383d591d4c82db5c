/**
 * The ways in which a program gets a token from a simulated device. The IPC client and the gateway
 * are the real ones, on real sockets, and read the device's clocks.
 */

import { setImmediate as nextLoopPass } from "node:timers/promises"

import { onTestFinished, vi } from "vitest"

import type { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"
import { inFrontOf } from "../../../packages/gateway/test/gateways.ts"
import { seededRandom } from "../../../src/core/base/random.ts"
import { jwtExpiryMs } from "../../../src/core/oauth/answers/lifetime.ts"
import { systemClock } from "../../../src/io/machine/clock.ts"
import { connectToPrimary } from "../../../src/io/machine/ipc/client-socket.ts"
import { profileDirectory } from "../../../src/io/machine/profile.ts"
import { IpcClient } from "../../../src/member/remote/ipc-client.ts"
import { ClusterSession } from "../../../src/session/assembly/session.ts"
import { followToken } from "../../../src/session/features/tokens/follow-token.ts"
import type { Token } from "../../../src/session/contracts/types.ts"
import { refreshTokenOf } from "../../../cluster/simulate/world/server.ts"
import { serveAt } from "../../io/machine/ipc-helpers.ts"
import { testDirectory } from "../../io/storage/directory.ts"

export const LIFE_MS = 3_600_000
export const SECOND_API = { resource: "https://notes.example" } as const

/** How long a token is still valid, in ms. */
export interface Lives {
  /** By the server. */
  readonly trueMs: number
  /** As the program is told. Absent if it only gets the token. */
  readonly toldMs?: number
}

/** Connects a program to the first device, and returns how that program gets a token. */
type Way = (home: Scenario) => Promise<() => Promise<Lives>>

export const WAYS: Readonly<Record<string, Way>> = {
  "access token": async (home) => async () => livesOf(home, await home.getToken(0)),

  "ID token": async (home) => async () => {
    const { clock, session } = home.device(0).application
    const { expiresAt, idToken } = await home.finish(session.idToken())
    return { trueMs: (jwtExpiryMs(idToken) ?? 0) - home.wallMs, toldMs: expiresAt - clock.wallMs() }
  },

  // A refresh for the first API carries the second one's token over, and the other way round.
  "second API": async (home) => async () => {
    await home.getToken(0)
    return livesOf(home, await home.getToken(0, SECOND_API))
  },
  "first API after the second": async (home) => async () => {
    await home.getToken(0, SECOND_API)
    return livesOf(home, await home.getToken(0))
  },

  "token file": async (home) => {
    const { clock, session } = home.device(0).application
    const running = new AbortController()
    onTestFinished(() => running.abort())
    let content = ""
    void followToken({
      session,
      clock,
      random: seededRandom(1),
      signal: running.signal,
      write: ({ accessToken }) => (content = accessToken),
      remove: () => (content = ""),
      report: () => {},
    })
    return async () => {
      // The file's process looks at the clocks every 5 s.
      await home.runFor(6_000)
      return { trueMs: trueLifeMs(home, content) }
    }
  },

  "IPC client": async (home) => {
    const { clock, coordinator: primary } = home.device(0).application
    const path = profileDirectory(testDirectory()).socket
    const server = await serveAt(path, primary)
    onTestFinished(() => server.close())
    const contact = await connectToPrimary(path, 60_000)
    if (contact.type !== "link") throw new Error(`no link: ${contact.type}`)
    const ignore = (): void => {}
    const { link } = contact
    const coordinator = new IpcClient({ link, clock, lost: ignore, successor: ignore })
    const session = new ClusterSession({ coordinator, clock, provider: null, release: ignore })
    onTestFinished(() => coordinator.close())
    return async () => {
      // Real time has passed too little for the primary process to have sent its news.
      await link.call({ type: "look" }, 60_000)
      return livesOf(home, await overSocket(home, session.getToken()))
    }
  },

  gateway: async (home) => {
    const { clock, session } = home.device(0).application
    for (const name of ["wallMs", "uptimeMs"] as const) {
      const spy = vi.spyOn(systemClock, name).mockImplementation(() => clock[name]())
      onTestFinished(() => spy.mockRestore())
    }
    const { ask } = await overSocket(home, inFrontOf(session))
    return async () => {
      const body = ask("/v1/token").then((response) => response.json())
      const token = (await overSocket(home, body)) as { access_token: string; expires_in: number }
      return { trueMs: trueLifeMs(home, token.access_token), toldMs: token.expires_in * 1_000 }
    }
  },
}

function livesOf(home: Scenario, { accessToken, expiresAt }: Token): Lives {
  const toldMs = expiresAt - home.device(0).application.clock.wallMs()
  return { trueMs: trueLifeMs(home, accessToken), toldMs }
}

function trueLifeMs({ nowMs, world }: Scenario, accessToken: string): number {
  return world.server.issuedAtMs(refreshTokenOf(accessToken)) + LIFE_MS - nowMs
}

/** Waits for real I/O. Only imminent events run meanwhile, so a slow socket causes no timeout. */
async function overSocket<T>({ world }: Scenario, work: Promise<T>): Promise<T> {
  let isDone = false
  const noteEnd = (): void => void (isDone = true)
  work.then(noteEnd, noteEnd)
  for (await nextLoopPass(); !isDone; await nextLoopPass()) {
    const { scheduler } = world
    if ((scheduler.nextAtMs() ?? Infinity) - scheduler.nowMs < 1_000) await world.step()
  }
  return work
}
