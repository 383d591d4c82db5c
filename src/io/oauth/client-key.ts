/** Reads the private key of a client, as a PEM or as a JSON Web Key. */

import { createHash, createPrivateKey, X509Certificate } from "node:crypto"
import { usageError } from "../../core/base/errors.ts"
import { isJsonObject, parseJson } from "../../core/oauth/json.ts"
import { isClientKey } from "../../core/oauth/signing-key.ts"
import type { ClientKey } from "../../core/oauth/types.ts"

/** The algorithm for each type of key, if the key doesn't name one. */
const USUAL: Readonly<Record<string, string>> = { EC: "ES256", RSA: "RS256", OKP: "EdDSA" }

const PRIVATE = /-----BEGIN [A-Z ]*PRIVATE KEY-----.+?-----END [A-Z ]*PRIVATE KEY-----/s

/**
 * Returns the thumbprints of the certificate, if the PEM contains one next to the key. Entra ID
 * uses them to find the client's certificate.
 */
function thumbprints(pem: string): Readonly<Record<string, unknown>> {
  if (!pem.includes("-----BEGIN CERTIFICATE-----")) return {}
  const { raw } = new X509Certificate(pem.slice(pem.indexOf("-----BEGIN CERTIFICATE-----")))
  const hash = (name: string): string => createHash(name).update(raw).digest("base64url")
  return { x5t: hash("sha1"), "x5t#S256": hash("sha256") }
}

/**
 * @param given a JSON Web Key, as an object or as text, or a PEM. @throws QuorateError
 *   `INVALID_OPTIONS`.
 */
export function readClientKey(given: unknown): ClientKey {
  try {
    const jwk = typeof given === "string" ? parseJson(given) : given
    const text = String(given)
    const key = isJsonObject(jwk)
      ? createPrivateKey({ key: jwk, format: "jwk" })
      : createPrivateKey(PRIVATE.exec(text)?.[0] ?? text)
    const { alg, kid, x5t, "x5t#S256": x5tS256 } = isJsonObject(jwk) ? jwk : thumbprints(text)
    const read = key.export({ format: "jwk" })
    const algName = typeof alg === "string" ? alg : USUAL[String(read.kty)]
    const names = Object.entries({ kid, x5t, "x5t#S256": x5tS256 }).filter(
      ([, value]) => typeof value === "string",
    )
    const made = { ...read, alg: algName, ...Object.fromEntries(names) }
    const isUsable = algName !== undefined && USUAL[String(read.kty)] !== undefined
    const fits = algName === "PS256" ? read.kty === "RSA" : algName === USUAL[String(read.kty)]
    if (isUsable && fits && (read.crv ?? "P-256") !== "P-384" && isClientKey(made)) return made
  } catch {
    // Don't pass this error on. It may quote the text, which can be a key of another kind.
  }
  throw usageError(
    "INVALID_OPTIONS",
    "clientKey: this is not a private key of a supported kind",
    "Pass a PEM or a JSON Web Key for ES256, RS256, PS256 or EdDSA.",
  )
}
