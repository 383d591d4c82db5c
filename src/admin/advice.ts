/** For the CLI: the advice for a status, which it puts into commands and questions. */

export type { Circumstances, Precaution, Step } from "../core/status/advice-types.ts"
export { advise, advisesStandbyLogin, afterWaiting } from "../core/status/advice.ts"
export { hasVotingStorage, isThirdDevice, mayGetVote, whenAlone } from "../core/status/alone.ts"
export { describePrecaution, voteWarningOf } from "../core/status/describe.ts"
export { describeStorageProblem } from "../core/status/storage-texts.ts"
