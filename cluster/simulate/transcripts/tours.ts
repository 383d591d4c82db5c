/** The stories that `docs/internals/architecture.md` walks through. Each has a text file here. */

import { nameOf } from "../story/invariants.ts"
import type { SimulatedMember } from "../world/watch.ts"
import { Transcript } from "./transcript.ts"

interface Roles {
  readonly leader: SimulatedMember
  readonly follower: SimulatedMember
}

type Tour = (transcript: Transcript, roles: Roles) => Promise<void>

const refresh: Tour = (transcript, { follower }) => demand(transcript, follower)

const failover: Tour = async (transcript, { follower, leader }) => {
  await transcript.input(`${nameOf(leader)} crashes`, () => leader.crash())
  await demand(transcript, follower)
}

export const TOURS: ReadonlyMap<string, Tour> = new Map(Object.entries({ refresh, failover }))

function demand(transcript: Transcript, member: SimulatedMember): Promise<void> {
  const what = `a caller on ${nameOf(member)} demands a newer token`
  return transcript.input(what, () => transcript.cluster.demand(member))
}

export async function transcriptOf(tour: Tour): Promise<string> {
  const transcript = new Transcript()
  await transcript.begin()
  const { members } = transcript.cluster
  const at = members.findIndex(({ id }) => id === transcript.cluster.status(0).leader)
  await tour(transcript, {
    leader: transcript.cluster.member(at),
    follower: transcript.cluster.member((at + 1) % members.length),
  })
  return transcript.end()
}
