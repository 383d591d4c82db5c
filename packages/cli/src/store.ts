/**
 * Finds out whether a command is for a login in a store (Redis, PostgreSQL or etcd), and for which
 * one. The store's URL may contain a password, so it comes from the environment or a file, never
 * from an argument.
 */

import { type FleetSessionOptions, isFleetKey, storeKindOf } from "#fleet"
import { cliUsageError } from "./failure.ts"
import { readFile } from "./input.ts"

export interface StoreChoice {
  readonly account?: string
  readonly storeFile?: string
  /** A profile on the command line takes precedence over the environment. */
  readonly profile?: string
}

const STORE_VARIABLE = "QUORATE_STORE"
const KEY_VARIABLE = "QUORATE_KEY"

/** The commands that work without a profile on this device. */
const IN_STORE: ReadonlySet<string> = new Set([
  "credential",
  "doctor",
  "gateway",
  "init",
  "login",
  "logout",
  "status",
  "takeover",
  "token",
])

/** Returns null if the command is for a profile. @throws QuorateError `USAGE`. */
export function resolveFleetOptions(
  choice: StoreChoice,
  command: string,
): FleetSessionOptions | null {
  const { account, profile, storeFile } = choice
  const isNamed = account !== undefined || storeFile !== undefined
  if (profile !== undefined && isNamed)
    throw cliUsageError("--profile already selects the login: omit --account and --store-file")
  const address = process.env[STORE_VARIABLE] ?? ""
  if (profile !== undefined || (address === "" && storeFile === undefined)) {
    if (account === undefined || !process.env[KEY_VARIABLE]) return null
    const message = `${KEY_VARIABLE} is for a login in a store, but no store is configured`
    throw cliUsageError(message, `set ${STORE_VARIABLE} or pass --store-file`)
  }
  const url = (storeFile === undefined ? address : readFile("--store-file", storeFile, true)).trim()
  const store = storeKindOf(url)
  if (store === undefined) {
    throw cliUsageError(
      `${storeFile === undefined ? STORE_VARIABLE : "--store-file"} is not the URL of a store`,
      "it must begin with redis://, redis+sentinel:// or postgres://, or with https:// for etcd",
    )
  }
  if (!IN_STORE.has(command)) {
    const message = `\`quorate ${command}\` is for logins that devices share, but this login is in a store`
    throw cliUsageError(
      message,
      "every program that has the store's URL and the key can use this login. To use another login, give its --profile",
    )
  }
  // The store's other options. Containers get them as environment variables.
  const {
    QUORATE_ACCEPT_DATA_LOSS: acceptDataLoss,
    QUORATE_LISTEN: listen,
    QUORATE_PREFIX: prefix,
    QUORATE_REPLICAS: replicas,
    QUORATE_SPOOL: spool,
  } = process.env
  const cluster = {
    [store]: url,
    account,
    ...(prefix && { prefix }),
    ...(spool && { spool: spool !== "false" && spool }),
    ...(replicas && { replicas: Number(replicas) }),
    ...(/^(?:1|true)$/.test(acceptDataLoss ?? "") && { acceptDataLoss: true }),
    ...(listen && { listen }),
  }
  // The variable contains the key itself, or says where it is.
  const key = process.env[KEY_VARIABLE] ?? ""
  if (key === "")
    throw cliUsageError(
      `a login in a store needs its key: set ${KEY_VARIABLE}`,
      "give all processes the same key",
    )
  return { cluster, key: isFleetKey(key) ? key : `env:${KEY_VARIABLE}` }
}
