/** For packages: which members of a status are the user's other devices. */

export { isRestored, otherDevices } from "../core/status/devices.ts"
