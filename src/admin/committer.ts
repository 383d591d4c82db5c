/** Finds and stops the committer of a profile. */

export { COMMITTER_FILES, endCommitter, hasCommitter } from "../io/machine/committer-files.ts"
