/** For packages: encrypting their own files with the key of a profile. */

export type { AtRestCipher } from "../core/ports/crypto.ts"
export { openKey } from "../session/profile/settings.ts"
