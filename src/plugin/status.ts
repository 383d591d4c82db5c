/** For packages: texts about a status, beyond the public ones. */

export { describeLogin, describeOutlook } from "../core/refresh/status/if-closed-texts.ts"
export { devicesThatCanLogIn } from "../core/refresh/status/advice.ts"
export { ASK_USER_AFTER_MS } from "../core/standby/switch.ts"
export { loginExpiresSoon } from "../core/refresh/status/status.ts"
export { describeStorageWarning } from "../core/refresh/status/storage-texts.ts"
