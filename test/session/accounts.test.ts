// Several accounts at several providers in one process. Each has a profile and a session.

import { expect, test } from "vitest"

import { sessionMetrics } from "../../packages/metrics/src/prometheus.ts"
import { seriesOf } from "../../packages/metrics/test/metered.ts"
import { loggedIn, server } from "./profiles.ts"

test("two sessions at two providers do not affect each other's status or metrics", async () => {
  const [work, home] = [await server(), await server()]
  const [ada, bob] = [await loggedIn(work), await loggedIn(home)]
  const { registry, text } = sessionMetrics(ada.session, { clientType: "cli", account: "work" })
  sessionMetrics(bob.session, { clientType: "cli", account: "home", registry })
  await home.setOffline(true)

  const [token, refused] = await Promise.allSettled([
    ada.session.getToken({ mode: "force" }),
    bob.session.getToken({ mode: "force", timeoutMs: 1_000 }),
  ])

  expect(token).toMatchObject({ value: { generation: 2 } })
  expect(refused).toMatchObject({ reason: { code: "TIMEOUT" } })
  expect((await bob.session.getToken()).generation).toBe(1)
  expect(work.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
  expect(home.counters().posts).toBe(0)
  const series = seriesOf(await text())
  expect(series).toMatchObject({
    'quorate_generation{client_type="cli",account="work"}': 2,
    'quorate_generation{client_type="cli",account="home"}': 1,
    'quorate_refreshes_total{client_type="cli",account="work",outcome="granted"}': 1,
    'quorate_refreshes_total{client_type="cli",account="work",outcome="unspent"}': 0,
  })
  const unsent = 'quorate_refreshes_total{client_type="cli",account="home",outcome="unspent"}'
  // Windows takes two seconds to report a refused connection.
  await expect.poll(async () => seriesOf(await text())[unsent]).toBeGreaterThan(0)
})
