/** The stored login of a remote server that issues no refresh token. */

export { readAccessOnlyLogin } from "../short-login.ts"
