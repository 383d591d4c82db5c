/** Parses the command line of the fault injector. */

import { parseArgs } from "node:util"

import { isStoreKind, type StoreKind, STORES } from "./stores/kinds.ts"

export const DEFAULT_MINUTES = 3

export const USAGE: string = `usage: npm run nemesis -- [--minutes M] [--seed S]   faults of all kinds, for three devices and their programs
       npm run nemesis -- --store STORE [...]         the same for a fleet, with faults of its store
       npm run nemesis -- --kills N [--seed S]        kills the refreshing process during its request, N times in each of three settings

  --store STORE  redis, sentinel, cluster, postgres, pgbouncer or etcd
  --policy P     strict: the processes declare that replay policy. default: they declare none, and the lock
                 holder may resend a token whose response a fault has destroyed   (default: strict)
  --minutes M    how long the run takes, in minutes, such as 0.2   (default: ${DEFAULT_MINUTES})
  --seed S       a positive integer; the same one draws the same faults
  --kills N      a positive integer

Exit codes: 0 if no rule was broken, 1 if one was, 2 for a wrong option, and 3 if the run proves too little. That is so if there were
few refreshes, or if no fault hit some step of a refresh in ${DEFAULT_MINUTES} minutes or more.`

export type Options =
  | { readonly type: "help" }
  | { readonly type: "wrong"; readonly problem: string }
  | {
      readonly type: "faults"
      readonly minutes: number
      readonly seed: number
      /** Null for devices, which have no store. */
      readonly store: StoreKind | null
      readonly policy: "default" | "strict"
    }
  | { readonly type: "kills"; readonly times: number; readonly seed: number }

const SEEDS = 1_000_000_000
const STORE_NAMES = Object.keys(STORES)

export function optionsOf(args: readonly string[], random: () => number): Options {
  let values
  try {
    const text = { type: "string" } as const
    const help = { type: "boolean" } as const
    const options = {
      minutes: text,
      seed: text,
      kills: text,
      store: text,
      policy: text,
      help,
    } as const
    values = parseArgs({ args: [...args], options }).values
  } catch (error) {
    return { type: "wrong", problem: error instanceof Error ? error.message : String(error) }
  }
  if (values.help === true) return { type: "help" }
  const seed = values.seed === undefined ? 1 + Math.floor(random() * SEEDS) : Number(values.seed)
  if (!isCount(seed)) return wrong("seed", "a positive integer", values.seed)
  if (values.kills !== undefined) {
    const times = Number(values.kills)
    if (!isCount(times)) return wrong("kills", "a positive integer", values.kills)
    const other = (["minutes", "store", "policy"] as const).find(
      (name) => values[name] !== undefined,
    )
    if (other !== undefined) return { type: "wrong", problem: `--kills has no --${other}` }
    return { type: "kills", times, seed }
  }
  const minutes = values.minutes === undefined ? DEFAULT_MINUTES : Number(values.minutes)
  if (!(minutes > 0 && minutes <= 10_000)) {
    return wrong("minutes", "a number above 0, and at most 10000", values.minutes)
  }
  const { store = null } = values
  if (store !== null && !isStoreKind(store)) {
    return wrong("store", `one of ${STORE_NAMES.join(", ")}`, store)
  }
  const { policy = "strict" } = values
  if (policy !== "strict" && policy !== "default")
    return wrong("policy", "strict or default", policy)
  return { type: "faults", minutes, seed, store, policy }
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value > 0
}

function wrong(field: string, wanted: string, given: string | undefined): Options {
  return { type: "wrong", problem: `--${field} must be ${wanted}, not ${JSON.stringify(given)}` }
}
