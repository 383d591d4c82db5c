/**
 * Decrypts what the cluster's state holds for this member: token keys, tokens, the client secret.
 */

import { ChangeNotifier } from "../../core/base/announcer.ts"
import { tryOrNull } from "../../core/base/errors.ts"
import { HYBRID_WRAP_TAG } from "../../core/refresh/state/token-keys.ts"
import type { ClusterState, KeySet, MemberId, TokenPair } from "../../core/refresh/types.ts"
import type { Keyring, Crypto, Identity } from "../../core/ports/crypto.ts"
import { type AccessBox, readAccessBox } from "./access-box.ts"
import { decryptRefreshSecret, type RefreshSecret } from "./refresh-secret.ts"
import { KEYS_IN_WRAP, listWrapsByPurpose, wrapContext } from "./token-keys.ts"
import { encryptionContext, clientSecretEncryptionContext } from "./encrypted-tokens.ts"

export interface SecretsOptions {
  readonly crypto: Crypto
  readonly identity: Identity
  readonly self: MemberId
}

export class Secrets {
  /**
   * Notifies when token keys were opened that had to wait for the hybrid key, which is loaded late.
   * See `Identity.hybridKey`.
   */
  readonly keysOpened: ChangeNotifier = new ChangeNotifier()
  readonly #options: SecretsOptions
  #state: ClusterState
  #keyring: Keyring
  /** The last decrypted box, because one refresh asks for it several times. */
  #openedBox: { readonly of: TokenPair; readonly box: AccessBox } | null = null
  /** True if the key that opens hybrid wraps is loaded or is being loaded. */
  #hasHybridKey = false

  constructor(options: SecretsOptions, state: ClusterState) {
    this.#options = options
    this.#keyring = options.crypto.keyring()
    this.#state = state
  }

  stateChanged(state: ClusterState): void {
    const hasNewKeys = state.keys !== this.#state.keys
    this.#state = state
    if (state.pair === null) this.#openedBox = null
    if (!hasNewKeys) return
    // A member that became a witness forgets all keys that it had.
    if (isWitness(state, this.#options.self)) {
      this.#keyring = this.#options.crypto.keyring()
      this.#openedBox = null
    }
    this.#unwrapAll()
  }

  get keyring(): Keyring {
    return this.#keyring
  }

  /**
   * Returns everything that is encrypted with a pair's access token. Null if this member may not
   * open it.
   */
  accessBox(pair: TokenPair): AccessBox | null {
    if (this.#openedBox?.of === pair) return this.#openedBox.box
    const context = encryptionContext(this.#state.clusterId, pair, "access")
    const box = tryOrNull(() =>
      readAccessBox(Buffer.from(this.#keyring.open(pair.accessBox, context)).toString("utf8")),
    )
    this.#openedBox = box && { of: pair, box }
    return box
  }

  /**
   * Returns the refresh token of a pair and the refresh parameters of its login.
   *
   * @throws QuorateError `KEY_UNUSABLE` as `decryptRefreshSecret` does.
   */
  refreshSecret(pair: TokenPair): RefreshSecret {
    const context = encryptionContext(this.#state.clusterId, pair, "refresh")
    return decryptRefreshSecret(this.#keyring, pair.refreshBox, context)
  }

  /** Returns only the refresh token of a pair. @throws as {@link refreshSecret} does. */
  refreshToken(pair: TokenPair): string {
    return this.refreshSecret(pair).refreshToken
  }

  /** Returns the client secret that the members share, or null if the client has none. */
  clientSecret(): string | null {
    const encrypted = this.#state.provider?.secretBox ?? null
    if (encrypted === null) return null
    return Buffer.from(
      this.#keyring.open(encrypted, clientSecretEncryptionContext(this.#state.clusterId)),
    ).toString("utf8")
  }

  #unwrapAll(): void {
    const opened = this.#state.keys.map((keys) => this.#unwrapKeys(keys))
    if (this.#hasHybridKey || !opened.includes(false)) return
    this.#hasHybridKey = true
    const unwrapAgain = (): void => {
      this.#unwrapAll()
      this.keysOpened.notify()
    }
    this.#options.identity.hybridKey().then(unwrapAgain, () => (this.#hasHybridKey = false))
  }

  /** @returns false if a hybrid wrap doesn't open, or doesn't open yet. */
  #unwrapKeys({ number, wraps }: KeySet): boolean {
    const { identity, self } = this.#options
    const own = wraps.find(({ member }) => member === self)
    let isOpen = true
    for (const { purpose, sealed } of own ? listWrapsByPurpose(own, this.#state) : []) {
      if (sealed === null || KEYS_IN_WRAP[purpose].every((kind) => this.#keyring.has(number, kind)))
        continue
      const context = wrapContext(this.#state.clusterId, number, purpose, self)
      // Ignore a key that is broken or wasn't wrapped for this member. The member then does without
      // it.
      const added = tryOrNull(() => {
        this.#keyring.add(number, purpose, identity.open(sealed, context))
        return true
      })
      if (added === null && sealed[0] === HYBRID_WRAP_TAG) isOpen = false
    }
    return isOpen
  }
}

function isWitness({ members }: ClusterState, self: MemberId): boolean {
  return members.some(({ capability, id }) => id === self && capability === "witness")
}
