/**
 * A session's metrics as OpenMetrics text, for Prometheus and other readers of that format. This
 * file only decides the form. `instruments.ts` decides what is measured, and the gateway or the
 * application serves the text.
 */

import { type OpenMetricsContentType, Registry } from "prom-client"

import { instrument, type MeteredSession, type MetricsOptions } from "./instruments.ts"
import { type AnyRegistry, instrumentsOf } from "./registry.ts"

export type { AnyRegistry } from "./registry.ts"

export interface SessionMetrics {
  /** The `Content-Type` header to send with the text. */
  readonly contentType: string
  /** The registry, to which you can add other metrics, such as those of another session. */
  readonly registry: AnyRegistry
  /** Returns the current values. */
  readonly text: () => Promise<string>
  /** Stops collecting metrics. The session stays open. */
  readonly close: () => void
}

export interface SessionMetricsOptions extends MetricsOptions {
  /**
   * The application's own registry, or one that several sessions share.
   *
   * @defaultValue a new registry in the OpenMetrics format
   */
  readonly registry?: AnyRegistry | undefined
}

/**
 * Starts collecting a session's metrics.
 *
 * @throws QuorateError `INVALID_OPTIONS` if `clientType` or `account` isn't a valid label value.
 */
export function sessionMetrics(
  session: MeteredSession,
  options: SessionMetricsOptions,
): SessionMetrics {
  const registry = options.registry ?? openMetrics()
  const close = instrument(session, instrumentsOf(registry), options)
  return { contentType: registry.contentType, registry, text: () => registry.metrics(), close }
}

function openMetrics(): AnyRegistry {
  const registry = new Registry<OpenMetricsContentType>()
  registry.setContentType(Registry.OPENMETRICS_CONTENT_TYPE)
  return registry
}
