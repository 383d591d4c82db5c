// @module-tag smoke

import { readFileSync } from "node:fs"

import { expect, test, vi } from "vitest"

import { sessionMetrics } from "../src/prometheus.ts"
import type { Coordinator } from "../../../src/core/ports/coordinator.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"
import { FakeMember } from "../../../test/io/machine/fake-member.ts"
import { attempt, NOW, seriesOf, sessionOf, token } from "./metered.ts"

function metered<C extends Coordinator>(clientType: string, coordinator: C) {
  const session = sessionOf(coordinator)
  const metrics = sessionMetrics(session, { clientType })
  return { coordinator, metrics, session, series: async () => seriesOf(await metrics.text()) }
}

test("the OpenMetrics text counts a refresh and a rejection under the documented names", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  const { metrics, series, session } = metered("desktop", cluster.at(0))

  await cluster.finish(session.getToken({ mode: "force" }))
  cluster.world.server.setFaults({ throttled: true })
  cluster.demand(0, true)
  await cluster.until("it is refused", () => cluster.status(0).cause === "slow_down")

  expect(metrics.contentType).toMatch(/^application\/openmetrics-text;/)
  const text = await metrics.text()
  expect(text).toMatch(/# TYPE token_refresh_failures counter\n[^]*\n# EOF\n$/)
  const buckets = [...text.matchAll(/latency_seconds_bucket\{le="([^"]+)"/g)].map(([, le]) => le)
  expect(buckets).toEqual(["0.1", "0.5", "1", "2", "5", "+Inf"])
  expect(await series()).toMatchObject({
    'token_refresh_failures_total{client_type="desktop",error_code="slow_down"}': 1,
    'token_refresh_latency_seconds_count{client_type="desktop"}': 1,
    'quorate_refreshes_total{client_type="desktop",outcome="granted"}': 1,
    'quorate_refreshes_total{client_type="desktop",outcome="retry-later"}': 1,
    'quorate_turn_wait_seconds_count{client_type="desktop"}': 2,
    'quorate_tokens_total{client_type="desktop",source="refresh"}': 1,
    'quorate_generation{client_type="desktop"}': 2,
    'quorate_quorum{client_type="desktop"}': 1,
    'quorate_stage{client_type="desktop",stage="ready"}': 1,
  })
})

test("the metrics count each token once, by its source", async () => {
  const { coordinator, series } = metered("cli", new FakeMember())

  coordinator.tell({ type: "token", token: token(2) })
  coordinator.tell({ type: "token", token: token(3, { refreshedHere: false }) })
  const retimed = { refreshedHere: false, expiresAtMs: NOW + 60_000 }
  coordinator.tell({ type: "token", token: token(3, retimed) })
  coordinator.tell({ type: "token", token: null })

  expect(await series()).toMatchObject({
    'quorate_tokens_total{client_type="cli",source="refresh"}': 1,
    'quorate_tokens_total{client_type="cli",source="adopted"}': 1,
    'quorate_token_lifetime_seconds{client_type="cli"}': 600,
  })
})

test("the metrics show how long a refresh is in doubt, and the clock's offset once it is known", async () => {
  const { coordinator, series } = metered("cli", new FakeMember())
  const doubt = 'quorate_in_doubt_seconds{client_type="cli"}'
  const offset = 'quorate_clock_offset_seconds{client_type="cli"}'

  expect(await series()).toMatchObject({ [doubt]: 0 })
  expect(await series()).not.toHaveProperty([offset])
  coordinator.told = { inDoubtSince: NOW - 90_000, clockOffsetMs: -2_500 }
  expect(await series()).toMatchObject({ [doubt]: 90, [offset]: -2.5 })
  coordinator.told = {}
  expect(await series()).not.toHaveProperty([offset])
})

test("the metrics count the time without a quorum, also during an outage", async () => {
  const { coordinator, series } = metered("cli", new FakeMember())
  const seconds = 'quorate_no_quorum_seconds_total{client_type="cli"}'
  const quorumAt = (ms: number, quorum: boolean): void => {
    vi.setSystemTime(NOW + ms)
    coordinator.told = { quorum }
    coordinator.tell({ type: "status", status: coordinator.status() })
  }

  quorumAt(0, true)
  quorumAt(10_000, false)
  vi.setSystemTime(NOW + 40_000)
  expect(await series()).toMatchObject({ [seconds]: 30 })
  quorumAt(50_000, true)
  // This outage begins and ends between two scrapes.
  quorumAt(60_000, false)
  quorumAt(65_000, true)
  quorumAt(90_000, false)
  vi.setSystemTime(NOW)
  expect(await series()).toMatchObject({ [seconds]: 45 })
})

test("the metrics reference lists every metric", async () => {
  const { metrics } = metered("cli", new FakeMember())
  const page = readFileSync(new URL("../docs/metrics.md", import.meta.url), "utf8")

  const families = [...(await metrics.text()).matchAll(/^# TYPE (\S+) (\S+)/gm)]
  const rows = families.map(
    ([, name, type]) => `| \`${name}${type === "counter" ? "_total" : ""}\` | ${type} |`,
  )

  expect(rows.length).toBeGreaterThan(10)
  expect(rows.filter((row) => !page.includes(row))).toEqual([])
})

test("the metrics have at most 64 series of causes, and no label with a server's own text", async () => {
  const { coordinator, series } = metered("cli", new FakeMember())

  coordinator.tell(attempt({ cause: "eyJhbGciOiJSUzI1NiJ9.c2VjcmV0" }))
  for (let status = 100; status < 200; status += 1) {
    coordinator.tell(attempt({ cause: `http_${status}` }))
  }

  const failures = Object.entries(await series()).filter(([name]) => name.includes("error_code"))
  expect(failures).toHaveLength(65)
  expect(Object.fromEntries(failures)).toMatchObject({
    'token_refresh_failures_total{client_type="cli",error_code="http_163"}': 1,
    'token_refresh_failures_total{client_type="cli",error_code="other"}': 37,
  })
})

test("closed metrics stop counting, and the session continues", async () => {
  const { coordinator, metrics, series } = metered("cli", new FakeMember())

  metrics.close()
  coordinator.tell(attempt({}))

  expect(await series()).toMatchObject({
    'quorate_refreshes_total{client_type="cli",outcome="unspent"}': 0,
  })
  expect(coordinator.heard).toEqual([])
})

test.each(["", "Desktop App", 'a"b', "x".repeat(33)])(
  "%j is rejected as a client type of the metrics",
  (clientType) => {
    expect(() => metered(clientType, new FakeMember())).toThrow(/^clientType must be/)
  },
)
