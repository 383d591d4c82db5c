// Preloaded with `--require`, this limits Node's crypto to what Electron's BoringSSL offers. It
// allows only known algorithms, so that a new one fails here before it fails in an application.

const crypto = require("node:crypto")

const CIPHER = /^aes-(?:128|256)-(?:cbc|ctr|gcm)$/i
const HASH = /^(?:md5|sha-?(?:1|256|384|512))$/i
const KEY = /^(?:ec|ed25519|rsa|x25519)$/

for (const [names, known] of [
  [["createCipheriv", "createDecipheriv"], CIPHER],
  [["createHash", "createHmac", "hash", "hkdf", "hkdfSync"], HASH],
  [["generateKeyPair", "generateKeyPairSync"], KEY],
]) {
  for (const name of names) {
    const real = crypto[name]
    crypto[name] = (algorithm, ...rest) => {
      if (!known.test(algorithm)) throw new Error(`${name}: BoringSSL has no ${algorithm}`)
      return real(algorithm, ...rest)
    }
  }
}
const ciphers = crypto.getCiphers().filter((name) => CIPHER.test(name))
crypto.getCiphers = () => ciphers
for (const name of ["argon2", "argon2Sync", "decapsulate", "encapsulate"]) delete crypto[name]
require("node:module").syncBuiltinESMExports()
