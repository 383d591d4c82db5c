/**
 * Finds the gateway that an adopted program will ask for tokens, and checks that it belongs to this
 * user.
 */

import { setTimeout as sleep } from "node:timers/promises"

import { type QuorateError, retryableError } from "#base/errors"
import { shownUrl } from "#base/shown-url"
import { TOKEN_PATH } from "#gateway/adoption"
import { gatewayAddress, identifyGateway, portTakenText } from "#gateway/programs"
import { parseTarget } from "#http/target"
import { cliUsageError } from "../../failure.ts"

const PAUSE_MS = 200

/**
 * Returns the address that the user named, or that of the user's own gateway.
 *
 * @throws QuorateError `USAGE`.
 */
export async function resolveGatewayUrl(named: string | undefined): Promise<string> {
  if (named === undefined) return gatewayAddress()
  const url = URL.parse(named)?.href ?? ""
  if (typeof parseTarget(url) !== "string") return url
  throw cliUsageError(
    "--gateway must be an https: URL (http: on loopback), such as http://127.0.0.1:7867",
  )
}

/** Returns the URL at which programs ask this gateway for tokens. */
export function tokenUrlAt(gateway: string): string {
  return new URL(TOKEN_PATH, gateway).href
}

/**
 * Waits until the gateway answers. Returns false if it doesn't within `withinMs`.
 *
 * @throws QuorateError `HOST_BUSY` if another program listens at the address.
 */
export async function waitForGateway(
  gateway: string,
  signal: AbortSignal,
  withinMs: number,
): Promise<boolean> {
  const endsMs = performance.now() + withinMs
  for (;;) {
    const who = await identifyGateway(gateway, signal)
    if (who === "own") return true
    if (who === "stranger")
      throw retryableError(
        "HOST_BUSY",
        portTakenText(shownUrl(gateway)),
        "nothing was changed; try again afterwards",
      )
    if (performance.now() >= endsMs) return false
    await sleep(PAUSE_MS, undefined, { signal })
  }
}

export function noGateway(gateway: string): QuorateError {
  return retryableError(
    "HOST_BUSY",
    `no gateway responds at ${shownUrl(gateway)}`,
    "start `quorate gateway` for this login, then try again; nothing is lost",
  )
}
