/** For packages: waiting until the status of a session meets a condition. */

export { isAnotherConnected, isComplete, isReady, waitUntil } from "../session/wait-for-status.ts"
