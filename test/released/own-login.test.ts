// A member tells its peers about its rights and its own login, in fields that are new.

import { expect, test } from "vitest"

import { ownLoginFor } from "../../src/member/compat/own-login.ts"
import { Survey, type SurveyOptions } from "../../src/member/membership/survey.ts"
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

test.each(VERSIONS)("%s reads a full member's response to a survey", async (version) => {
  const { LEVEL_MAX: level = 0, SHARED } = (await releaseOf(version)).program
  const { read, write } = SHARED["link message of /quorate/2"] ?? SHARED["link message"]!
  const received: unknown[] = []
  const survey = new Survey({
    addressBook: { isFull: () => true },
    peers: { isUpdated: () => level > 0 },
    runner: { status: { lastIndex: 9, lastTerm: 3 } },
    stateMachine: { state: { epoch: 2, pair: null } },
    transport: { send: (_: string, message: object) => received.push(read(write(message))) },
  } as unknown as SurveyOptions)

  survey.answer("peer")

  expect(received).toMatchObject([MESSAGES[1]])
})
