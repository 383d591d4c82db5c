// Checks that the alert rules and the dashboard only use metrics that quorate exports. This works
// without Prometheus.

import { readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { sessionMetrics } from "../src/prometheus.ts"
import { FakeMember } from "../../../test/io/machine/fake-member.ts"
import { attempt, seriesOf, sessionOf, token } from "./metered.ts"

test.each(["alerts.yml", "dashboard.json"])("%s names only exported metrics", async (file) => {
  const member = new FakeMember()
  member.told = { clockOffsetMs: 0 }
  const metrics = sessionMetrics(sessionOf(member), { clientType: "test" })
  member.tell({ type: "token", token: token(2) })
  member.tell(attempt({ waitedMs: 1 }))
  member.tell(attempt({ outcome: "granted", cause: null }))
  const exported = new Set(
    Object.keys(seriesOf(await metrics.text())).map((name) => name.replace(/\{.*/, "")),
  )

  const text = readFileSync(join(import.meta.dirname, "../../../examples/monitoring", file), "utf8")
  const asked = text.match(/\b(?:quorate|token_refresh)_[a-z_]+/g) ?? []

  expect(asked.length).toBeGreaterThan(5)
  expect(asked.filter((name) => !exported.has(name))).toEqual([])
})
