// A member tells its peers about a login that it has made for itself, in a field that is new.

import { expect, test } from "vitest"

import { ownLoginFor } from "../../src/member/membership/own-login.ts"
import { releaseOf, VERSIONS } from "./releases.ts"

const MESSAGES = [
  { type: "newest", epoch: 2, generation: 0, serverMs: null },
  { type: "position", term: 3, index: 9, epoch: 2, generation: 0 },
]

test.each(VERSIONS)("%s reads the messages of a member with its own login", async (version) => {
  const { LEVEL_MAX: level = 0, SHARED } = (await releaseOf(version)).program
  const { read, write } = SHARED["link message of /quorate/2"] ?? SHARED["link message"]!
  const options = { ownLoginEpoch: () => 2, peers: { isUpdated: () => level > 0 } }
  const own = ownLoginFor("peer", options as unknown as Parameters<typeof ownLoginFor>[1])

  for (const message of MESSAGES) expect(read(write({ ...message, ...own }))).toMatchObject(message)
})
