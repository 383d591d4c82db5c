/** Who may use a gateway and where it listens: client secrets, and the logins that it serves. */

export {
  ClientFiles,
  DEFAULT_CLIENT,
  deriveReadOnlyKey,
  isSharedClient,
  listClientNames,
  listClientsWithSecret,
  placeholderFor,
  readOrCreateClientSecret,
  removeClient,
  revokeClient,
} from "../clients.ts"
export { KeyedClients, keyedSecret } from "../keyed-clients.ts"
export { parseListenAddress, readTls, refuseClearText } from "../listen-address.ts"
export {
  addUserLogin,
  cliPrefixForProfile,
  gatewayClientsFolder,
  userLogins,
} from "../user-logins.ts"
