/** For the CLI: the advice for a status, which it puts into commands and questions. */

export type { Circumstances, Precaution, Step } from "../core/refresh/status/advice-types.ts"
export { advise, advisesStandbyLogin, afterWaiting } from "../core/refresh/status/advice.ts"
export { describePrecaution } from "../core/refresh/status/describe.ts"
export { describeStorageProblem } from "../core/refresh/status/storage-texts.ts"
