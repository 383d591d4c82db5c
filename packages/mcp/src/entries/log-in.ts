/** Logs in to a remote server, shares that login, and logs out. */

export { findLogin } from "../find-login.ts"
export { assertLoginMatchesServer, finishJoin, useJoinedLogin } from "../finish-join.ts"
export type { WantedLogin } from "../finish-join.ts"
export { logIn, logInStandby } from "../log-in.ts"
export type { LoginResult, Progress } from "../log-in.ts"
export type { RemoteLoginOptions } from "../login-options.ts"
export type { RedirectChoice } from "../remote-name.ts"
export { endUnusedLogins } from "../unused-logins.ts"
