/**
 * Metrics for many accounts in one process. The label is the group that an account's name begins
 * with, never the account itself, because there may be thousands of accounts.
 */

import type { ClusterStatus } from "#api/types"
import { instrument, type Instruments, type MeteredSession } from "./instruments.ts"
import { type AnyRegistry, instrumentsOf } from "./registry.ts"

/** The most groups that have a label of their own. All further groups share the label `other`. */
const GROUPS_MAX = 64
const OTHER = "other"

/** @returns a function that starts to measure an account, and returns a function that stops it. */
export function accountMetrics(
  registry: AnyRegistry,
  clientType: string,
): (account: string, session: MeteredSession) => () => void {
  const instruments = instrumentsOf(registry)
  const open = new Map<MeteredSession, string>()
  const groups = new Set<string>()
  const gauge = instruments.createObservableGauge("quorate_accounts", {
    description: "Accounts that are open here, by stage.",
  })
  gauge.addCallback((result) => {
    for (const [key, count] of counted(open)) {
      const [account = "", stage = ""] = key.split(" ")
      result.observe(count, { account, client_type: clientType, stage })
    }
  })
  return (name, session) => {
    const group = groupOf(name, groups)
    open.set(session, group)
    const end = instrument(session, countersOf(instruments), { account: group, clientType })
    return () => {
      open.delete(session)
      end()
    }
  }
}

/** Returns the part before the first `/` or `:`, such as `acme` of `acme/ada`. */
function groupOf(name: string, groups: Set<string>): string {
  const [, group = OTHER] = /^([a-z0-9_-]{1,32})[/:]/.exec(name) ?? []
  if (!groups.has(group) && groups.size >= GROUPS_MAX) return OTHER
  groups.add(group)
  return group
}

/**
 * Leaves out the gauges. Each gauge describes one session, so the last session of a group would
 * stand for all of them.
 */
function countersOf(instruments: Instruments): Instruments {
  const none = { addCallback: () => {}, removeCallback: () => {} }
  return { ...instruments, createObservableGauge: () => none }
}

function counted(open: ReadonlyMap<MeteredSession, string>): ReadonlyMap<string, number> {
  const counts = new Map<string, number>()
  for (const [session, group] of open) {
    const { stage }: ClusterStatus = session.status()
    const key = `${group} ${stage}`
    counts.set(key, (counts.get(key) ?? 0) + 1)
  }
  return counts
}
