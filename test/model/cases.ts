/**
 * The named searches of the safe rules. Each has a policy, a list of what may happen, and bounds.
 */

import type { Setting } from "./moment.ts"
import { EVENTS, type LimitedEvent, type Rules, SAFE } from "./rules.ts"

/**
 * How many members there are, which of them vote, and up to which generation they refresh in the
 * first epoch and in later ones.
 */
export interface Size {
  readonly members: number
  readonly voters: number
  readonly generations: number
  readonly later: number
}

export interface Case {
  readonly name: string
  readonly rules: Rules
  /** How often each of these may happen. What isn't listed never happens. */
  readonly happens: Readonly<Partial<Record<LimitedEvent, number>>>
  readonly size: Size
}

/** Returns the case as input for the checker, in the case's own size or in another one. */
export function setting({ rules, happens, size }: Case): Setting {
  const times = EVENTS.map((event) => [event, happens[event] ?? 0] as const)
  return {
    rules,
    bounds: { ...size, ...(Object.fromEntries(times) as Record<LimitedEvent, number>) },
  }
}

/** Describes the bounds in words. */
export function boundsOf({ happens, size }: Case): string {
  const events = EVENTS.flatMap((event) => {
    const count = happens[event] ?? 0
    return count === 0 ? [] : [`${count} ${WORDS[event]}`]
  })
  const voters = size.voters === 1 ? "1 voter" : "all voters"
  return [`${size.members} members`, voters, `${size.generations} generations`, ...events].join(
    ", ",
  )
}

const WORDS: Readonly<Record<LimitedEvent, string>> = {
  appCrash: "application crash",
  machineCrash: "machine crash",
  loss: "loss",
  error: "error before the request arrives",
  throttle: "put off",
  partition: "partition",
  sleep: "sleep",
  delay: "delayed proposal",
  takeover: "takeover",
  unspent: "hasty report",
  login: "login",
  logout: "logout",
  override: "override",
  consent: "takeover on the holder",
  overrule: "takeover of an in-doubt lock",
  remove: "removal",
  image: "rollback",
}

/** Two members, of which one votes, such as a workstation and a laptop. */
export const PAIR: Size = { members: 2, voters: 0b01, generations: 2, later: 1 }
export const LONG: Size = { ...PAIR, generations: 3 }
export const TRIO: Size = { ...PAIR, members: 3, voters: 0b111 }

export const REJECT = { policy: "reject", takeover: "policy", resend: "any" } as const
export const IDEMPOTENT_FOREVER = {
  policy: "idempotent-forever",
  takeover: "policy",
  resend: "any",
} as const
export const TWO_APIS: Partial<Rules> = { ...IDEMPOTENT_FOREVER, apis: 2, checksAfterRisk: true }
export const IDEMPOTENT_LAST = {
  policy: "idempotent-last",
  takeover: "policy",
  resend: "any",
} as const
const REFRESH_ALONE = { alone: "any-member" } as const

const safe = (
  name: string,
  happens: Case["happens"],
  changes: Partial<Rules> = {},
  size: Size = PAIR,
): Case => ({ name, happens, rules: { ...SAFE, ...changes }, size })

const WITH_PARTITION = { machineCrash: 1, loss: 1, partition: 1 } as const
const WITH_LOSS = { machineCrash: 1, loss: 1 } as const

export const SAFE_CASES: readonly Case[] = [
  safe("strict", { appCrash: 1, ...WITH_LOSS }),
  safe("strict, a third generation", WITH_LOSS, {}, LONG),
  safe("strict, three voters", WITH_LOSS, {}, TRIO),
  safe("strict, members that are cut off", WITH_PARTITION),
  safe("strict, a server that fails again and again", { loss: 3 }),
  safe("strict, no last resort", WITH_PARTITION, { resend: "never" }),
  safe("strict, late proposals and hasty reports", { delay: 1, unspent: 1 }),
  safe("strict, refresh workers that wake late", { appCrash: 1, sleep: 1, unspent: 1 }),
  safe("strict, refresh workers that wake after a logout", { sleep: 1, logout: 1, partition: 1 }),
  safe("strict, a disk that is put back", { image: 1, loss: 1, partition: 1 }),
  safe("strict, a holder is removed", { remove: 1, loss: 1 }),
  safe("strict, a risky refresh that the user allows", { override: 1, machineCrash: 1 }),
  safe("strict, a takeover on the holder", { loss: 1, consent: 1, delay: 1 }),
  safe("strict, a takeover, and the holder returns", { loss: 1, overrule: 1, partition: 1 }),
  safe("strict, an early resend", { error: 2 }),
  safe("strict, an early resend and a takeover", { error: 1, overrule: 1 }),
  safe(
    "strict, the resend is handed over at a new log level",
    { loss: 1, consent: 1, takeover: 1 },
    { handOver: "new-level" },
  ),
  safe("strict, a login", { login: 1, machineCrash: 1 }),
  safe("strict, a login and a late proposal", { login: 1, delay: 1 }),
  safe("strict, a login and a logout", { login: 1, logout: 1 }),
  safe("strict, a removal and a login", { remove: 1, login: 1 }),
  safe("strict, one machine", { machineCrash: 1, partition: 1 }, { machine: "shared" }),
  safe("strict, only applications crash", { appCrash: 2, sleep: 1 }),
  safe("strict, removal, login and a takeover by consent", { remove: 1, login: 1, override: 1 }),
  safe("strict, a busy server", { throttle: 2, loss: 1 }),
  safe(
    "strict, a restart that knows only its snapshot",
    { appCrash: 1 },
    { restart: "knows-snapshot" },
  ),
  safe(
    "strict, a disk that is put back, with recorded intents",
    { image: 1, loss: 1 },
    { rollback: "intent-idle" },
  ),
  safe("reject, a takeover", { takeover: 1, machineCrash: 1 }, REJECT),
  safe("reject, two takeovers", { takeover: 2 }, REJECT, TRIO),
  safe("reject, a removal and a takeover", { remove: 1, takeover: 1 }, REJECT),
  safe("reject, removal, login and takeover", { remove: 1, login: 1, takeover: 1 }, REJECT),
  safe("reject, a refresh without a lock", { partition: 1 }, { ...REJECT, ...REFRESH_ALONE }),
  safe("grace with the same pair", WITH_LOSS, { policy: "grace-same", afterWindow: false }),
  safe("grace with the same pair, and a last resort", WITH_LOSS, { policy: "grace-same" }),
  safe(
    "grace with the same pair, resent while the first is on its way",
    WITH_LOSS,
    { policy: "grace-same", resend: "any", afterWindow: false },
    LONG,
  ),
  safe("grace with a new pair", WITH_LOSS, { policy: "grace-new", afterWindow: false }, LONG),
  safe("grace with a new pair, and a last resort", WITH_LOSS, { policy: "grace-new" }, LONG),
  safe(
    "grace with a new pair, a server that fails again and again",
    { loss: 3 },
    { policy: "grace-new" },
  ),
  safe("grace with a new pair, an early resend", { error: 1 }, { policy: "grace-new" }, LONG),
  safe("confirm, an error before the request arrives", { error: 1 }, { policy: "confirm" }),
  safe("confirm, a server that fails again and again", { loss: 3 }, { policy: "confirm" }),
  safe("confirm, used once committed", WITH_PARTITION, { policy: "confirm", use: "committed" }),
  safe("confirm, a recorded pair is used without a quorum", WITH_PARTITION, { policy: "confirm" }),
  safe("idempotent with a window", WITH_LOSS, { policy: "idempotent", afterWindow: false }),
  safe("idempotent forever, a takeover", { takeover: 1, machineCrash: 1 }, IDEMPOTENT_FOREVER),
  safe(
    "idempotent, an older request is on its way",
    { takeover: 1, loss: 1 },
    IDEMPOTENT_FOREVER,
    LONG,
  ),
  safe(
    "idempotent, a holder's lock without a quorum, and a takeover",
    { takeover: 1, partition: 1 },
    IDEMPOTENT_FOREVER,
  ),
  safe(
    "idempotent, removal, login and takeover",
    { remove: 1, login: 1, takeover: 1 },
    IDEMPOTENT_FOREVER,
  ),
  safe("idempotent, two APIs and a takeover", { takeover: 1, machineCrash: 1 }, TWO_APIS),
  safe("idempotent, two APIs and a removal", { remove: 1, takeover: 1 }, TWO_APIS),
  safe("idempotent, two APIs, a removal and a late proposal", { remove: 1, delay: 1 }, TWO_APIS),
  safe(
    "multi-use, removal, login and takeover",
    { remove: 1, login: 1, takeover: 1 },
    { ...IDEMPOTENT_FOREVER, policy: "multi-use" },
  ),
  safe(
    "multi-use, two generations without a lock",
    { partition: 1 },
    { ...IDEMPOTENT_FOREVER, ...REFRESH_ALONE, policy: "multi-use" },
    LONG,
  ),
  safe(
    "multi-use, a refresh without a lock, and a login",
    { partition: 1, login: 1 },
    { ...IDEMPOTENT_FOREVER, ...REFRESH_ALONE, policy: "multi-use" },
  ),
  safe(
    "multi-use, a takeover, and a refresh without a lock",
    { takeover: 1, partition: 1 },
    { ...IDEMPOTENT_FOREVER, ...REFRESH_ALONE, policy: "multi-use" },
  ),
]
