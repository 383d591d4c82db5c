/** For packages: the keys of adopted programs, and the programs of the other devices. */

export { readKeyFile, writeOnce } from "../io/machine/keys/key-file.ts"
export {
  KEY_CHARACTERS,
  readOrCreateProgramKey,
  readProgramKeys,
} from "../io/machine/keys/program-keys.ts"
export { isRevokedHere, revokePlaceholder } from "../io/machine/keys/revoked-placeholders.ts"
export {
  ADOPTED_CLIENT_PREFIX,
  ENTRIES_MAX,
  hasUnannouncedPrograms,
  hasRemoteAdoptedPrograms,
  isRemotePlaceholderId,
  remotePlaceholderMatcher,
  sharedRevocations,
} from "../io/machine/keys/shared-programs.ts"
