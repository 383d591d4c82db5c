/** Where the key of a profile is, and how often the keychain is asked for it. */

export { enableKeychainReadCache, keyLocation } from "../io/machine/keys/profile-key.ts"
