/** Where the logins of remote servers are stored. Every command loads this module. */

export { LoginFolder, loginFolderFor, remoteLogins, remotesDirectory } from "../login-folder.ts"
export type { RemoteLogin } from "../login-folder.ts"
export type { OwnClient } from "../remote-name.ts"
