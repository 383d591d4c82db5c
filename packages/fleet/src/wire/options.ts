/**
 * Checks the options of a login that a fleet shares through a store, and adds the defaults. It
 * doesn't check whether the store can be reached.
 */

import { isAbsolute } from "node:path"

import * as z from "zod"
import { validateUserInput } from "#internal/io/wire/problems"
import { provider, type ResolvedProviderOptions } from "#internal/io/wire/options/provider"

export const STORES = ["redis", "postgres", "etcd"] as const

export interface FleetSettings {
  readonly store: {
    readonly type: (typeof STORES)[number]
    /** A URL, or the application's own client. */
    readonly address: unknown
    readonly prefix: string | undefined
    readonly replicas: number | undefined
    readonly acceptDataLoss: boolean | undefined
    readonly listen: string | undefined
  }
  readonly account: string
  /** Undefined for the default directory, and false for none. */
  readonly spool: string | false | undefined
  /** Where the fleet's keys are. The first key encrypts, and all of them decrypt. */
  readonly keys: readonly string[]
  readonly provider: ResolvedProviderOptions | null
  /** Null if none was chosen. Then a process sends again only what it has sent itself. */
  readonly lastResort: "ask" | "resend" | null
  /** As given. `parseOrigins` checks them. */
  readonly origins?: unknown
  readonly failFast?: boolean | undefined
}

const address = z
  .unknown()
  .refine(
    (value) =>
      (typeof value === "string" && value !== "") || (typeof value === "object" && value !== null),
    "must be a URL or a client instance",
  )
const directory = z.custom<string | false>(
  (value) => value === false || (typeof value === "string" && isAbsolute(value)),
  "must be the absolute path of a directory, or false",
)

/**
 * A name that users choose. It can contain anything, because it is never used in a path or a
 * command.
 */
export const accountName: z.ZodType<string> = z.string().min(1).max(128)

const store = {
  redis: address.optional(),
  postgres: address.optional(),
  etcd: address.optional(),
  prefix: z
    .string()
    .regex(/^[a-z][a-z0-9_]{0,31}$/, "must be 1 to 32 of a-z, 0-9 and _, and begin with a letter")
    .optional(),
  replicas: z.int().min(0).optional(),
  acceptDataLoss: z.boolean().optional(),
  listen: z.string().min(1).optional(),
  spool: directory.optional(),
}

const key = z.string().min(1)

const options = (isMany: boolean) =>
  z.strictObject({
    cluster: z
      .strictObject(isMany ? store : { ...store, account: accountName.optional() })
      .refine((given) => STORES.filter((name) => given[name] !== undefined).length === 1, {
        error: "specify exactly one store: redis, postgres or etcd",
      }),
    key: z.union([key, z.array(key).min(1).max(8)], {
      error: "must be the key's location, or a list of locations",
    }),
    provider: provider
      .refine(({ replaces }) => replaces === undefined, {
        path: ["replaces"],
        message: "is for profiles; log in under another `account`",
      })
      .optional(),
    // The default is neither. Another process may have the server's response but no connection to
    // the store. So a process sends again by itself only if its own journals have all requests.
    lastResort: z.literal(["ask", "resend"]).optional(),
    origins: z.unknown().optional(),
    failFast: z.boolean().optional(),
    log: z.custom((value) => typeof value === "function", "must be a function").optional(),
  })

/**
 * @param isMany true for a fleet with many accounts, which are named later. @throws QuorateError
 *   `INVALID_OPTIONS`.
 */
export function parseFleetOptions(given: unknown, isMany: boolean): FleetSettings {
  const data = validateUserInput(options(isMany), given, "the options are invalid")
  const { cluster, key: keys, lastResort = null, provider: choice = null } = data
  const type = STORES.find((name) => cluster[name] !== undefined) ?? "redis"
  const { acceptDataLoss, listen, prefix, replicas, spool } = cluster
  const named = cluster as { readonly account?: string | undefined }
  return {
    store: { type, address: cluster[type], prefix, replicas, acceptDataLoss, listen },
    account: named.account ?? "default",
    spool,
    keys: typeof keys === "string" ? [keys] : keys,
    provider: choice,
    lastResort,
    origins: data.origins,
    failFast: data.failFast,
  }
}
