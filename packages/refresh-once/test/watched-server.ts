/** An authorization server for tests that act while a response is on its way. */

import { expect } from "vitest"

import type {
  AuthorizationServer,
  AuthorizationServerOptions,
} from "../../../cluster/authorization-server/start.ts"
import { startAtOwnPort } from "../../../test/helpers/authorization-server.ts"

export interface WatchedServer {
  readonly as: AuthorizationServer
  /**
   * Resolves when the server has rotated this many tokens, even if it holds back its response.
   * The counter `refreshes` rises only when the response leaves.
   */
  readonly rotated: (count: number) => Promise<void>
}

export async function watchedServer(options: AuthorizationServerOptions): Promise<WatchedServer> {
  let commits = 0
  const as = await startAtOwnPort({ ...options, onCommit: () => (commits += 1) })
  return { as, rotated: (count) => expect.poll(() => commits).toBe(count) }
}
