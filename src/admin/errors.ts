/** Errors that a command raises or explains in the same way as the library. */

export { outdatedError } from "../core/refresh/state/levels.ts"
export { loginPageErrorHint } from "../session/login/redirect-inbox.ts"
export { errorThatEndsWait } from "../session/tokens/token-errors.ts"
