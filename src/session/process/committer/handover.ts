/**
 * What a primary process gives its committer in advance, so that it needs nothing that ends with
 * the application or the user's session, such as a keychain. It holds secrets, so it travels only
 * through pipes: to the refresh worker, which doesn't read it, and from there to the committer.
 * After an update the next release reads it, so fields are only added.
 */

import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import {
  type RefreshPolicy,
  refreshPolicyOf,
} from "../../../core/refresh/planner/refresh-policy.ts"
import { followProxyVariables, hasFlag, isCommandProcess } from "../../../io/http/proxy.ts"
import { networkSettings } from "../../../io/machine/caller-settings.ts"
import type { ClusterOptions, SessionSettings } from "../../../io/wire/options/session.ts"

export interface Handover {
  /** The profile's key, in base64. */
  readonly key: string
  readonly policy: RefreshPolicy
  /** The options that the profile doesn't store. */
  readonly cluster: Pick<ClusterOptions, "mdns" | "relay" | "witnessKeys" | "witnessSshCommand">
  /** All variables, because git's credential helpers and SSH commands may need any of them. */
  readonly environment: Readonly<Record<string, string>>
  /** A command follows the proxy variables in its own way. */
  readonly isCommand: boolean
}

/** Half of a frame. Beyond that, the longest variables are left out. */
const ENVIRONMENT_BYTES_MAX = 131_072

export function encodeHandover(
  cipher: AtRestCipher,
  policy: RefreshPolicy,
  { mdns, relay, relayAsWitness, witnessKeys, witnessSshCommand }: SessionSettings["cluster"],
): Uint8Array {
  const handover: Handover = {
    key: Buffer.from(cipher.exportKey()).toString("base64"),
    policy,
    cluster: {
      mdns,
      relay: relay === relayAsWitness ? relay : undefined,
      witnessKeys,
      witnessSshCommand,
    },
    environment: boundedEnvironment({
      ...process.env,
      // With absolute paths, because the committer runs in another directory.
      ...networkSettings(),
      ...(hasFlag("--use-env-proxy") && { NODE_USE_ENV_PROXY: "1" }),
    }),
    isCommand: isCommandProcess(),
  }
  return Buffer.from(JSON.stringify(handover))
}

/** Reads a handover, and gives this process the application's environment. */
export function acceptHandover(bytes: Uint8Array): Handover {
  const handover = JSON.parse(Buffer.from(bytes).toString()) as Handover
  Object.assign(process.env, handover.environment)
  if (handover.isCommand) followProxyVariables()
  // An older release lacks the newer settings, and JSON turns `Infinity` into null.
  return { ...handover, policy: refreshPolicyOf(handover.policy) }
}

function boundedEnvironment(env: NodeJS.ProcessEnv): Handover["environment"] {
  const variables = Object.entries(env).map(([name, value = ""]) => [name, value] as const)
  let bytes = 0
  return Object.fromEntries(
    variables
      .toSorted(([, a], [, b]) => a.length - b.length)
      .filter((one) => (bytes += Buffer.byteLength(JSON.stringify(one))) <= ENVIRONMENT_BYTES_MAX),
  )
}
