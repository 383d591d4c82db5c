// @module-tag long

import { expect, test } from "vitest"

import { momentOf } from "../../../src/core/refresh/ask-notes.ts"
import { systemClock } from "../../../src/io/machine/clock.ts"
import { profileAskNotes } from "../../../src/session/profile/state/asked.ts"
import { directory, loggedIn, open, server } from "../../../test/session/profiles.ts"
import { inFrontOf } from "./gateways.ts"

const cluster = { listen: ["127.0.0.1:0"] }

test("each route that hands out the token lets a paired device ask first", async () => {
  const desk = await loggedIn(await server(), { cluster })
  const profile = directory()
  const invitation = await desk.session.invite()
  const joined = await open({ profile, ticket: invitation.ticket, cluster })
  await invitation.completed()
  await joined.getToken()
  const notes = profileAskNotes(profile)

  for (const [path, headers] of [
    ["/v1/token", {}],
    ["/v1/token?wait=1", { "if-none-match": '"0.0"' }],
    ["/v1/events", {}],
  ] as const) {
    const { ask } = await inFrontOf(await open({ profile, cluster }))
    const now = momentOf(systemClock)
    notes.save("done", { ...now, wallMs: now.wallMs - 600_000 })

    const response = await ask(path, { headers })

    expect([path, response.status]).toEqual([path, 200])
    expect(notes.last()?.leftMs).toBeGreaterThan(0)
    await response.body?.cancel()
  }
})
