/** The library's hints, reworded for users of the command. Every command loads this module. */

export { rewriteHintForCli } from "../command-words.ts"
export { programLoginHint } from "../program-notes.ts"
