/** Three kinds of servers, which do different things when a refresh token is used. */

import type { AuthorizationServerOptions } from "../../../cluster/authorization-server/start.ts"

export const SERVER_KINDS: readonly (readonly [string, AuthorizationServerOptions])[] = [
  ["replaces each refresh token", {}],
  ["keeps its refresh token", { rotate: false, replayPolicy: { type: "multi-use" } }],
  [
    "replaces refresh tokens with a grace period",
    { replayPolicy: { type: "grace", windowSeconds: 60, answers: "same" } },
  ],
]
