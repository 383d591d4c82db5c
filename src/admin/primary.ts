/** Connects to the primary process of a profile, without opening a session. */

export { connectToPrimary } from "../io/machine/ipc/client-socket.ts"
