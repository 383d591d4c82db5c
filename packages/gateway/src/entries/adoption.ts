/** Reads and edits a program's file, and moves its login. Loads the YAML and TOML parsers. */

export {
  documentOf,
  listScalarValues,
  listStringValues,
  syntaxErrorOf,
  textAt,
} from "../moves/documents.ts"
export { readProgramFile } from "../moves/files.ts"
export type { ProgramText } from "../moves/files.ts"
export { Mover, whileNoneMoves } from "../moves/mover.ts"
export type { FileChange } from "../moves/mover.ts"
export { assignValue, hasSpecialValueBare } from "../moves/shell-quoting.ts"
export type { Quoting } from "../moves/shell-quoting.ts"
export {
  edited,
  editsTo,
  expiryEdits,
  formerUrl,
  isMarkedGatewayUrl,
  loginInFileAt,
  ownTokenUrl,
  problemOfToken,
  remotesIn,
  urlWithFormer,
} from "../program-file.ts"
export type { Edit, FileLogin } from "../program-file.ts"
export { PLACEHOLDER_EXPIRY_FIELDS, TOKEN_PATH } from "../oauth-constants.ts"
