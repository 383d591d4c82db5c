/** For packages: the JSON forms of a status and a token, and texts beyond the public ones. */

export { describeLogin, describeOutlook } from "../core/refresh/status/if-closed-texts.ts"
export { devicesThatCanLogIn } from "../core/refresh/status/permissions.ts"
export { ASK_USER_AFTER_MS } from "../core/standby/switch.ts"
export { statusJson, tokenJson } from "../session/json.ts"
export {
  describeStorageFailure,
  describeStorageProblem,
} from "../core/refresh/status/storage-texts.ts"
