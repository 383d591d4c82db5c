/** The authorization server for tests that may take it offline. */

import {
  type AuthorizationServer,
  type AuthorizationServerOptions,
  startAuthorizationServer,
} from "../../cluster/authorization-server/start.ts"
import { freePort } from "../../cluster/free-port.ts"

/** Starts the server at a port that no other test can take while the server is offline. */
export async function startAtOwnPort(
  options: AuthorizationServerOptions = {},
): Promise<AuthorizationServer> {
  return startAuthorizationServer({ ...options, port: options.port ?? (await freePort()) })
}
