import { metrics as api } from "@opentelemetry/api"
import { PrometheusExporter, PrometheusSerializer } from "@opentelemetry/exporter-prometheus"
import { MeterProvider } from "@opentelemetry/sdk-metrics"
import { expect, onTestFinished, test } from "vitest"

import { meterSession } from "../src/opentelemetry.ts"
import { sessionMetrics } from "../src/prometheus.ts"
import { FakeMember } from "../../../test/io/machine/fake-member.ts"
import { attempt, seriesOf, sessionOf, token } from "./metered.ts"

/** An application's own SDK, set up as the SDK's documentation describes. */
function sdk(): () => Promise<Readonly<Record<string, number>>> {
  const exporter = new PrometheusExporter({ preventServerStart: true })
  const provider = new MeterProvider({ readers: [exporter] })
  api.setGlobalMeterProvider(provider)
  onTestFinished(async () => {
    api.disable()
    await provider.shutdown()
  })
  return async () => {
    const { resourceMetrics } = await exporter.collect()
    const text = new PrometheusSerializer().serialize(resourceMetrics)
    return seriesOf(
      text.replaceAll(',otel_scope_name="quorate"', "").replace(/^target_info.*$/m, ""),
    )
  }
}

test("an application's own OpenTelemetry exporter has the same series as the OpenMetrics text", async () => {
  const collect = sdk()
  const coordinator = new FakeMember()
  const session = sessionOf(coordinator)
  const text = sessionMetrics(session, { clientType: "desktop" })
  const end = meterSession(session, { clientType: "desktop" })

  coordinator.tell({ type: "token", token: token(2) })
  coordinator.tell(attempt({}))
  coordinator.tell(attempt({ outcome: "granted", cause: null, waitedMs: 30 }))

  const told = await collect()
  expect(told).toMatchObject({ 'quorate_tokens_total{client_type="desktop",source="refresh"}': 1 })
  expect(sorted(told)).toEqual(sorted(seriesOf(await text.text())))
  end()
  coordinator.tell(attempt({}))
  expect(await collect()).toMatchObject({
    'token_refresh_failures_total{client_type="desktop",error_code="ECONNREFUSED"}': 1,
  })
})

/** Labels have no order. */
function sorted(series: Readonly<Record<string, number>>): readonly string[] {
  return Object.entries(series)
    .map(([name, value]) => {
      const [metric = "", labels = ""] = name.replace("}", "").split("{")
      return `${metric}{${labels.split(",").toSorted().join()}} ${value}`
    })
    .toSorted()
}
