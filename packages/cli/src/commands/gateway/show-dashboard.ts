/**
 * Prints the address of the gateway's page. If other devices can reach it, there is also a QR code
 * for a phone.
 */

import type { Output } from "../../terminal/output.ts"
import { qrText } from "../../terminal/qr-text.ts"
import { reachableAddresses } from "../../terminal/reach.ts"

/** @param url the address at which the gateway listens, with the page's one-time code. */
export function showDashboard(output: Output, url: string): void {
  const urls = dashboardUrls(url)
  output.note(`dashboard, for one browser within ten minutes: ${urls.join(" or ")}`)
  const [first = url] = urls
  if (isForOthers(first)) {
    output.picture(() => qrText(first))
    output.note(
      "on a phone in the same network, scan this code. Its browser has to trust the certificate.",
    )
  }
}

/** `0.0.0.0` and `::` mean all addresses of this machine, but browsers can't open them. */
export function dashboardUrls(
  url: string,
  reachedAt: typeof reachableAddresses = reachableAddresses,
): readonly string[] {
  const { host, hostname, port } = new URL(url)
  const family = { "0.0.0.0": "ip4", "[::]": "ip6" }[hostname]
  if (family === undefined) return [url]
  const found = reachedAt([`/${family}/${hostname.replaceAll(/[[\]]/g, "")}/tcp/${port || "443"}`])
  return found.length === 0 ? [url] : found.map((hostAndPort) => url.replace(host, hostAndPort))
}

const isForOthers = (url: string): boolean =>
  !/^(?:localhost|127\..*|\[::1?\]|0\.0\.0\.0)$/.test(new URL(url).hostname)
