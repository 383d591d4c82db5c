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
  /** Send this as the text's `Content-Type`. */
  readonly contentType: string
  /** For further metrics in the same text, such as those of another session. */
  readonly registry: AnyRegistry
  /** Returns the current values. */
  readonly text: () => Promise<string>
  /** Stops measuring. The session stays open. */
  readonly close: () => void
}

export interface SessionMetricsOptions extends MetricsOptions {
  /**
   * The application's own registry, or one that several sessions share.
   *
   * @defaultValue a new one, in the format OpenMetrics
   */
  readonly registry?: AnyRegistry | undefined
}

/**
 * Measures a session from now on.
 *
 * @throws QuorateError `INVALID_OPTIONS` if the client type or the account can't be a label.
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
