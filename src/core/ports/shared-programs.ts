/**
 * What the devices of a login tell each other about the programs that use it: see
 * `io/machine/keys/shared-programs.ts`.
 */

/**
 * Each device's list: the digests of its programs' placeholders, and the placeholders that it has
 * revoked. The names are the devices' keys.
 */
export type PlaceholdersByDevice = Readonly<Record<string, readonly string[]>>

export interface SharedPrograms {
  /** Returns what the next token pair says. */
  known(): PlaceholdersByDevice
  /** Stores what the newest token pair says, and forgets the programs of all other devices. */
  learn(news: {
    /** The keys of the devices that may read access tokens. */
    readonly devices: readonly string[]
    readonly programs: PlaceholdersByDevice
    /**
     * The keys of shared-key placeholders. Null if a device that may not read tokens any more can
     * have them.
     */
    readonly oldKeys: readonly string[] | null
  }): void
}
