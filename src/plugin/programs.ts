/** For packages: the keys of adopted programs, and the programs of the other devices. */

export { readKeyFile, writeOnce } from "../io/machine/keys/key-file.ts"
export { KEY_CHARACTERS, programKeyOf, programKeysIn } from "../io/machine/keys/program-keys.ts"
export { isRevokedHere, revokePlaceholder } from "../io/machine/keys/revoked-placeholders.ts"
export {
  ADOPTED,
  ENTRIES_MAX,
  hasUntoldPrograms,
  haveOthersPrograms,
  isOthersPlaceholderId,
  othersPlaceholders,
  sharedRevocations,
} from "../io/machine/keys/shared-programs.ts"
