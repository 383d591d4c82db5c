/** For packages: waiting until the status of a session meets a condition. */

export {
  hasLoadedSavedState,
  isAnotherConnected,
  isReady,
  waitUntil,
  waitUntilCaughtUp,
} from "../session/wait-for-status.ts"
