/** For packages: waiting until the status of a session meets a condition. */

export {
  isAnotherConnected,
  hasLoadedSavedState,
  isReady,
  waitUntil,
} from "../session/wait-for-status.ts"
