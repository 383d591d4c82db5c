/**
 * Lets the metrics, which are written for OpenTelemetry's instruments, record into a prom-client
 * registry.
 */

import {
  Counter,
  Gauge,
  Histogram,
  type OpenMetricsContentType,
  type PrometheusContentType,
  type Registry,
} from "prom-client"

import { type Instruments, LABELS, type Labels, type ReadGauge } from "./instruments.ts"

/** A prom-client registry, in OpenMetrics or Prometheus format. */
export type AnyRegistry = Registry<OpenMetricsContentType> | Registry<PrometheusContentType>

/** The functions that read each gauge. There is one for each session that is measured. */
const READS = new WeakMap<object, Set<ReadGauge>>()

/** Reuses instruments that the registry already has. */
export function instrumentsOf(registry: AnyRegistry): Instruments {
  const common = { labelNames: LABELS, registers: [registry] }
  const known = <T>(name: string): T | undefined => registry.getSingleMetric(name) as T | undefined
  return {
    createCounter(name, { description: help }) {
      const counter = known<Counter>(name) ?? new Counter({ ...common, name, help })
      return { add: (value, labels) => counter.inc(labels, value) }
    },
    createHistogram(name, { advice, description: help }) {
      const buckets = advice?.explicitBucketBoundaries ?? []
      const histogram = known<Histogram>(name) ?? new Histogram({ ...common, name, help, buckets })
      return { record: (value, labels) => histogram.observe(labels, value) }
    },
    createObservableGauge(name, { description: help }) {
      const gauge = known<Gauge>(name)
      const reads = (gauge && READS.get(gauge)) ?? new Set<ReadGauge>()
      if (gauge === undefined) READS.set(gaugeOf({ ...common, name, help }, reads), reads)
      return {
        addCallback: (read) => void reads.add(read),
        removeCallback: (read) => void reads.delete(read),
      }
    },
  }
}

function gaugeOf(
  config: ConstructorParameters<typeof Gauge<(typeof LABELS)[number]>>[0],
  reads: ReadonlySet<ReadGauge>,
): Gauge {
  return new Gauge({
    ...config,
    collect() {
      // Leaves out values that are no longer known.
      this.reset()
      const observe = (value: number, labels: Labels = {}): void => this.set(labels, value)
      for (const read of reads) read({ observe })
    },
  })
}
