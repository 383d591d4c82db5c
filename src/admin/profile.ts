/** Creates and resets a profile while no session has it open. */

export { parseSessionOptions } from "../io/wire/options/session.ts"
export type { SessionSettings } from "../io/wire/options/session.ts"
export { deleteStoreNote } from "../session/process/restored-store.ts"
export { movedClient } from "../session/profile/inspect.ts"
export { hostLock, savedProfile, setUp } from "../session/profile/profile.ts"
export type { Profile } from "../session/profile/profile.ts"
export { BINDING_FILE, STANDBY_FOLDER } from "../session/standby/files.ts"
