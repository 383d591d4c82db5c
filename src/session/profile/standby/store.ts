/** The {@link StandbyStore} of a profile on the disk. */

import { existsSync, watch } from "node:fs"

import { tryOrNull } from "../../../core/base/errors.ts"
import { awaitLazyImport } from "../../../core/base/late.ts"
import type { Coordinator } from "../../../core/ports/coordinator.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { KnownProvider } from "../../../core/oauth/provider.ts"
import { type ProfileDirectory, profileDirectory } from "../../../io/machine/profile.ts"
import { BINDING_FILE, hasStandbyFiles, StandbyFiles, standbyProfile } from "./files.ts"
import type * as Profiles from "./standby-profiles.ts"
import type { SavedLogin, StandbyStore } from "./types.ts"

export interface ProfileStoreOptions {
  readonly directory: ProfileDirectory
  readonly key: AtRestCipher
  /** The members file, if the application named one. */
  readonly members: string | null
  /** Opens a profile as its primary process or as an IPC client. */
  readonly open: (directory: ProfileDirectory) => Promise<Coordinator>
}

export class ProfileStandbyStore extends StandbyFiles implements StandbyStore {
  readonly #options: ProfileStoreOptions

  constructor(options: ProfileStoreOptions) {
    super(options.directory.path, options.key)
    this.#options = options
  }

  /** If the system allows no more watches, the next demand finds the new binding. */
  watch(changed: () => void): () => void {
    const watcher = tryOrNull(() =>
      watch(this.#options.directory.path, { persistent: false }, (_, name) => {
        if (name === BINDING_FILE) changed()
      }).on("error", () => {}),
    )
    return () => watcher?.close()
  }

  async readSharedLogin(): Promise<SavedLogin | null> {
    const { directory, key, members } = this.#options
    return (await profiles()).readLoginOf(directory, key, members)
  }

  async readStandbyLogin(id: string): Promise<SavedLogin | null> {
    const { directory, key } = this.#options
    const standby = profileDirectory(standbyProfile(directory.path, id))
    return existsSync(standby.stateDb) ? (await profiles()).readLoginOf(standby, key, null) : null
  }

  async create(provider: KnownProvider): Promise<string> {
    const { directory, key } = this.#options
    return (await profiles()).createStandbyProfile(directory, key, provider)
  }

  async open(id: string): Promise<Coordinator | null> {
    const directory = profileDirectory(standbyProfile(this.#options.directory.path, id))
    return existsSync(directory.stateDb) ? this.#options.open(directory) : null
  }

  async delete(id: string, { revoke }: { readonly revoke: boolean }): Promise<boolean> {
    const { directory, key } = this.#options
    return (await profiles()).deleteStandbyProfile(directory, key, id, revoke)
  }

  async deleteUnbound(): Promise<void> {
    const { directory, key } = this.#options
    if (hasStandbyFiles(directory.path))
      await (await profiles()).deleteLeftovers(directory, key, -Infinity)
  }
}

/**
 * Loaded late, because it brings the schemas and the state machine, which IPC clients don't need.
 */
function profiles(): Promise<typeof Profiles> {
  return awaitLazyImport(import("./standby-profiles.ts"))
}
