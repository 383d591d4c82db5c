/**
 * The format of `cipher.ts` with `node:crypto`. In Node, each WebCrypto call is a job for the
 * thread pool, which costs more than the encryption of a small record.
 */

import {
  createCipheriv,
  createDecipheriv,
  createHash,
  createSecretKey,
  randomBytes,
  randomUUID,
} from "node:crypto"

import { type Cipher, CONTEXT, IV_BYTES, KEY_BYTES, SECRET_OFFSET } from "./cipher.ts"

const ALGORITHM = "aes-256-gcm"
const TAG_BYTES = 16

export const nodeCipher: Cipher = {
  digest: (text) => createHash("sha256").update(text).digest("base64"),
  randomId: randomUUID,
  forToken(token) {
    const hash = createHash("sha512")
      .update(CONTEXT + token)
      .digest()
    const secret = () => createSecretKey(hash.subarray(SECRET_OFFSET))
    return {
      key: hash.toString("base64", 0, KEY_BYTES),
      encrypt(text) {
        const iv = randomBytes(IV_BYTES)
        const cipher = createCipheriv(ALGORITHM, secret(), iv)
        const parts = [iv, cipher.update(text, "utf8"), cipher.final(), cipher.getAuthTag()]
        return Buffer.concat(parts).toString("base64")
      },
      decrypt(value) {
        const bytes = Buffer.from(value, "base64")
        const iv = bytes.subarray(0, IV_BYTES)
        const decipher = createDecipheriv(ALGORITHM, secret(), iv, { authTagLength: TAG_BYTES })
        decipher.setAuthTag(bytes.subarray(-TAG_BYTES))
        const plain = decipher.update(bytes.subarray(IV_BYTES, -TAG_BYTES))
        return Buffer.concat([plain, decipher.final()]).toString()
      },
    }
  },
}
