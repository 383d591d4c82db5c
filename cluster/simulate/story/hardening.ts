/** The level of the log in a mixed cluster. */

import type { World } from "../world/world.ts"

export function levelOf({ members }: World): number {
  return Math.max(...members.map(({ disk }) => disk.content.level))
}
