/**
 * The options of a fleet, and checks of a store's URL and key. It loads no store: `open.ts` and
 * `accounts.ts` are the entries that do.
 */

export { isFleetKey, readFleetKeys } from "./secret.ts"
export { storeKindOf } from "./stores/store-url.ts"
export type {
  Accounts,
  AccountsOptions,
  FleetKey,
  FleetSessionOptions,
  FleetStoreOptions,
} from "./types.ts"
