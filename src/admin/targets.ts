/** Checks the API and scope that a command asks a token for. */

export { parseTargetOptions } from "../session/check-options.ts"
