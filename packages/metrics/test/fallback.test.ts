import { expect, test } from "vitest"

import { cutOff, inBrowser, twoDevices } from "../../../test/session/features/standby/devices.ts"
import { sessionMetrics } from "../src/prometheus.ts"
import { seriesOf } from "./metered.ts"

test("the metrics count the refreshes of a real standby login", { tags: "long" }, async () => {
  const { desk, laptop } = await twoDevices()
  const session = await cutOff(desk, laptop)
  const metrics = sessionMetrics(session, { clientType: "cli" })
  const refreshes = 'quorate_fallback_refreshes_total{client_type="cli"}'
  const active = 'quorate_standby_active{client_type="cli"}'
  await inBrowser(session, { standby: true })
  expect(seriesOf(await metrics.text())).toMatchObject({ [refreshes]: 0, [active]: 0 })

  // The first call switches to the token that the login returned.
  for (let calls = 0; calls < 3; calls += 1) await session.getToken({ mode: "force" })

  await expect
    .poll(async () => seriesOf(await metrics.text()))
    .toMatchObject({ [refreshes]: 2, [active]: 1 })
  const series = seriesOf(await metrics.text())
  expect(series['quorate_no_quorum_seconds_total{client_type="cli"}']).toBeGreaterThan(0)
})
