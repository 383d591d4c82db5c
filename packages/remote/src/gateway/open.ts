/**
 * Opens the session of a program that isn't a member. It gets access tokens from a gateway and
 * nothing else. Checks its options by hand, so that such a program loads neither the schemas nor
 * the network, and needs no files.
 */

import { systemClock } from "#system/clock"
import { openLog } from "#system/log"
import { gatewayAddressProblem, type GatewayAddress } from "./connection.ts"
import { GatewayCoordinator } from "./coordinator.ts"
import {
  parseFailFastOption,
  parseLogOption,
  parseOriginsOption,
  wrongOptions,
} from "#internal/session/contracts/check-options"
import { keepAliveDuring } from "#system/keep-alive"
import { logEvents } from "#internal/session/features/status/log-events"
import { ClusterSession } from "#internal/session/assembly/session"
import type { Session } from "#api/types"
import { QuorateError } from "#base/errors"
import { withoutMember } from "../without-member.ts"

/** @throws QuorateError `INVALID_OPTIONS`, `GATEWAY_REFUSED`. */
export async function openThroughGateway(options: object): Promise<Session> {
  const address = addressOf(options)
  const origins = parseOriginsOption(options)
  const failFast = parseFailFastOption(options)
  const source = new GatewayCoordinator({ address, clock: systemClock })
  logEvents(source, openLog(parseLogOption(options)))
  await keepAliveDuring(source.start())
  return new ClusterSession({
    coordinator: withoutMember(source, needsProfile),
    clock: systemClock,
    origins,
    failFast,
    provider: null,
    via: "gateway",
    release: () => {},
  })
}

function addressOf(options: object): GatewayAddress {
  const {
    cluster,
    failFast: _,
    log: __,
    origins: ___,
    ...others
  } = options as Readonly<Record<string, unknown>>
  const { gateway: url, secret, ...more } = cluster as Readonly<Record<string, unknown>>
  const unknown = [...Object.keys(others), ...Object.keys(more).map((key) => `cluster.${key}`)]
  if (unknown.length > 0)
    throw wrongOptions(`${unknown.join(", ")}: not supported for a session through a gateway`)
  if (typeof url !== "string") throw wrongOptions("cluster.gateway: must be a URL")
  const problem = gatewayAddressProblem(url)
  if (problem !== null) throw wrongOptions(`cluster.gateway: ${problem}`)
  if (typeof secret === "string" && /^[\w.~+/=-]+$/.test(secret)) return { url, secret }
  throw wrongOptions("cluster.secret: must be a secret that the gateway knows")
}

function needsProfile(): QuorateError {
  return new QuorateError("USAGE", "usage", "this operation is not available through a gateway", {
    hint: "use a session with a profile, on a device that shares the login",
  })
}
