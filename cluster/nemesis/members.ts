/** What the devices of a run share: a profile for each device, and a proxy between every two. */

import { createProfiles } from "../harness/founding.ts"
import { startLinks } from "../harness/links.ts"
import { mountDisk } from "./disk.ts"
import type { Ground, WorldOptions } from "./world.ts"

/** @param hasDisk true if the last profile gets its own small disk, where the system allows it. */
export function membersGround(
  profiles: readonly string[],
  hasDisk: boolean,
): WorldOptions["ground"] {
  return async (provider): Promise<Ground> => {
    const links = await startLinks(profiles)
    const founded = await createProfiles(profiles, provider, (from, to) => links.address(from, to))
    const { directories, identities } = founded
    const pathOf = (profile: string): string => directories.get(profile)?.path ?? ""
    const disk = mountDisk(hasDisk ? pathOf(profiles.at(-1) ?? "") : null)
    return {
      links,
      disk,
      strikeStore: null,
      opening: (profile) => ({
        profile: pathOf(profile),
        provider,
        detours: links.detours(profile),
      }),
      directories: (profile) => [directories.get(profile) ?? []].flat(),
      identity: (profile) => identities.get(profile),
      async close() {
        await links.close()
        disk.unmount()
        await founded.remove()
      },
    }
  }
}
