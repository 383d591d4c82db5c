/**
 * A session's metrics for an application that uses OpenTelemetry. They are the same as in
 * `prometheus.ts`, and the application's own SDK exports them. Without an SDK they measure nothing
 * and cost nothing.
 */

import { type Meter, metrics } from "@opentelemetry/api"

import { instrument, type MeteredSession, type MetricsOptions } from "./instruments.ts"

export interface MeterOptions extends MetricsOptions {
  /** @defaultValue the meter `quorate` of the global provider, which must already be registered */
  readonly meter?: Meter | undefined
}

/**
 * Collects a session's metrics until the returned function is called.
 *
 * @throws QuorateError `INVALID_OPTIONS` if `clientType` isn't a valid label value.
 */
export function meterSession(session: MeteredSession, options: MeterOptions): () => void {
  return instrument(session, options.meter ?? metrics.getMeter("quorate"), options)
}
