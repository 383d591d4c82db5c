// Runs the alert rules and the dashboard of `examples/monitoring` in a real Prometheus. It reads
// the metrics of members that are in trouble.

import { execFileSync } from "node:child_process"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { sessionMetrics } from "../../packages/metrics/src/prometheus.ts"
import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { NOW, sessionOf } from "../../packages/metrics/test/metered.ts"
import { startPrometheus } from "./prometheus.ts"

const SHIPPED = join(import.meta.dirname, "../../examples/monitoring")
const ALERTS = join(SHIPPED, "alerts.yml")

/** What happens to each cluster, as its member 1 sees it, and the alert that must follow. */
const TROUBLES: Readonly<
  Record<string, { alert: string | null; befall: (cluster: Scenario) => Promise<unknown> }>
> = {
  well: {
    alert: null,
    befall: (cluster) => refresh(cluster, 1),
  },
  busy: {
    alert: "TokenRefreshFailures",
    befall: async (cluster) => {
      cluster.world.server.setFaults({ throttled: true, retryAfterSeconds: 1 })
      cluster.demand(1)
      await cluster.until(
        "it was asked often",
        () => cluster.world.server.counts.posts > 7,
        600_000,
      )
    },
  },
  greedy: {
    alert: "TokenRefreshRateHigh",
    befall: (cluster) => refresh(cluster, 8),
  },
  doubtful: {
    alert: "TokenInDoubt",
    befall: async (cluster) => {
      cluster.world.setRoute({ slowMs: 1_000 })
      cluster.demand(0)
      await cluster.until("it is sent", () => cluster.member(0).carrying)
      await cluster.runFor(300)
      cluster.member(0).crash()
      cluster.member(0).start()
      await cluster.runFor(90_000)
    },
  },
  lonely: {
    alert: "QuorumLost",
    befall: async (cluster) => {
      for (const at of [0, 2]) cluster.member(at).crash()
      cluster.demand(1)
      await cluster.runFor(20_000)
    },
  },
  dead: {
    alert: "LoginNeeded",
    befall: async (cluster) => {
      cluster.world.server.revoke(1)
      cluster.demand(1, true)
      await cluster.until("it is known", () => cluster.status(1).stage === "relogin")
    },
  },
}

async function refresh(cluster: Scenario, times: number): Promise<void> {
  for (let generation = 2; generation < 2 + times; generation += 1) {
    cluster.demand(1, true)
    await cluster.until("all have it", () => cluster.all(`1.${generation}`))
  }
}

test("each fault of a member causes only its own Prometheus alert, and every Grafana panel has data", async () => {
  const clusters = new Map<string, Scenario>()
  for (const name of Object.keys(TROUBLES)) {
    clusters.set(name, await Scenario.loggedIn({ courierSurvives: false, lifetimeSeconds: 3_600 }))
  }
  const address = await serve(clusters)
  // The real waiting times would take minutes. promtool tests them below.
  const rules = readFileSync(ALERTS, "utf8").replaceAll(/for: \d+m/g, "for: 1s")
  const every = { scrape_interval: "500ms", evaluation_interval: "500ms" }
  const targets = Object.keys(TROUBLES).map((name) => ({
    targets: [address],
    labels: { instance: name, __metrics_path__: `/${name}` },
  }))
  const scrape_configs = [{ job_name: "quorate", static_configs: targets }]
  const prometheus = await startPrometheus({ global: every, scrape_configs }, rules)
  const soon = { interval: 200 }
  await vi.waitFor(
    async () => expect(await prometheus.query("quorate_generation")).toHaveLength(6),
    soon,
  )

  for (const [name, { befall }] of Object.entries(TROUBLES)) {
    const cluster = clusters.get(name)
    if (cluster !== undefined) await befall(cluster)
  }

  const expected = Object.entries(TROUBLES).flatMap(([name, { alert }]) =>
    alert === null ? [] : [`${name} ${alert}`],
  )
  const firing = async (): Promise<readonly string[]> =>
    (await prometheus.query('ALERTS{alertstate="firing"}')).map(
      ({ metric }) => `${metric["instance"]} ${metric["alertname"]}`,
    )
  await vi.waitFor(
    async () => expect((await firing()).toSorted()).toEqual(expected.toSorted()),
    soon,
  )
  const empty: string[] = []
  for (const query of panelQueries()) {
    if ((await prometheus.query(query)).length === 0) empty.push(query)
  }
  expect(empty).toEqual([])
})

test("promtool accepts the alert rules, and each alert waits as long as it should", () => {
  const said = (args: readonly string[]): string =>
    execFileSync("promtool", args, { encoding: "utf8" })

  expect(said(["check", "rules", ALERTS])).toContain("6 rules found")
  expect(said(["test", "rules", join(import.meta.dirname, "alerts.test.yml")])).toContain("SUCCESS")
})

/**
 * Serves the metrics of member 1 of each cluster, at a path with the cluster's name. @returns the
 * server's host and port.
 */
async function serve(clusters: ReadonlyMap<string, Scenario>): Promise<string> {
  const metrics = new Map(
    [...clusters].map(([name, cluster]) => [
      name,
      sessionMetrics(sessionOf(cluster.at(1)), { clientType: "test" }),
    ]),
  )
  const server = createServer((request, response) => {
    const name = request.url?.slice(1) ?? ""
    // Sets the clock to the time in this cluster's simulated world.
    vi.setSystemTime(NOW + (clusters.get(name)?.nowMs ?? 0))
    const told = metrics.get(name)
    response.setHeader("content-type", told?.contentType ?? "text/plain")
    void told?.text().then((text) => response.end(text))
  })
  server.listen(0, "127.0.0.1")
  await once(server, "listening")
  onTestFinished(() => {
    server.close()
    server.closeAllConnections()
  })
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

function panelQueries(): readonly string[] {
  const { panels } = JSON.parse(readFileSync(join(SHIPPED, "dashboard.json"), "utf8")) as {
    readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[]
  }
  return panels.flatMap(({ targets }) =>
    targets.map(({ expr }) =>
      expr.replaceAll("$instance", ".*").replaceAll("$__rate_interval", "1m"),
    ),
  )
}
