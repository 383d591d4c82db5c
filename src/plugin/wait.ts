/** For packages: waiting until the status of a session meets a condition. */

export {
  hasLoadedSavedState,
  isAnotherConnected,
  isReady,
  waitUntil,
  waitUntilCaughtUp,
} from "../session/status/wait-for-status.ts"
