/** For packages: texts about a status, beyond the public ones. */

export { describeLogin, describeOutlook } from "../core/status/if-closed-texts.ts"
export { devicesThatCanLogIn } from "../core/status/advice.ts"
export { ASK_USER_AFTER_MS } from "../core/standby/switch.ts"
export { loginExpiresSoon } from "../core/status/status.ts"
export { describeStorageWarning } from "../core/status/storage-texts.ts"
