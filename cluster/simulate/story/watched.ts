import type { World } from "../world/world.ts"

/** The parts of a world that the rules read. `members` are those of one cluster. */
export type Watched = Pick<
  World,
  "coming" | "members" | "network" | "programs" | "replicas" | "scheduler" | "server"
> &
  Partial<Pick<World, "storage">>
