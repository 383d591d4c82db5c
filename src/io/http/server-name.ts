/** Checks that a certificate is for the server, even if the application has turned that off. */

import { X509Certificate } from "node:crypto"
import { isIP } from "node:net"
import type { checkServerIdentity } from "node:tls"

type NameCheck = typeof checkServerIdentity

/**
 * Returns a check of the certificate's name (RFC 9110 §4.3.4). Applications turn Node's own check
 * off by replacing it. It then accepts even a name that can't exist (RFC 6761 §6.4), and OpenSSL's
 * check takes its place.
 */
export function nameCheckFor(usual: NameCheck): NameCheck {
  return (host, certificate) => {
    if (usual("invalid", certificate) !== undefined) return usual(host, certificate)
    const parsed = new X509Certificate(certificate.raw)
    if ((isIP(host) === 0 ? parsed.checkHost(host) : parsed.checkIP(host)) !== undefined) return
    const code = "ERR_TLS_CERT_ALTNAME_INVALID"
    return Object.assign(new Error("the certificate is for another host"), { code })
  }
}
