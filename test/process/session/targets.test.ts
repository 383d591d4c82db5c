// One login for several APIs in many processes, some of which are killed during a refresh.

import { expect, test } from "vitest"

import type { RequestEvent } from "../../../cluster/authorization-server/start.ts"
import { API_SCOPES, isFor } from "../../session/apis.ts"
import { open } from "../../session/profiles.ts"
import { type Program, program, startServer } from "./programs.ts"

const APIS = ["first", "notes", "photos", "mail", "maps"].map((name) => `https://${name}.example`)
const PROCESSES = 8
const KILLED = 3

test(
  "eight processes that need tokens for five APIs make one request for each, even if three of them are killed during one",
  { tags: "long" },
  async () => {
    const programs: Program[] = []
    // The primary process sends the request. When it is killed, the next process in the list
    // becomes the primary process.
    const onRequest = ({ posts }: RequestEvent): void => {
      const { refreshes } = at.server.counters()
      if (posts === 1 && refreshes < KILLED) void programs[refreshes]?.kill()
    }
    const at = await startServer({ apiScopes: API_SCOPES, delayBeforeCommitMs: 300, onRequest })
    const { profile, provider, server } = at
    const own = await open({ profile, provider })
    const targets = APIS.map((resource) => ({ resource }))
    await own.login({ tokens: await server.mint({ resources: APIS }), targets })
    await own.close()
    for (let count = 0; count < PROCESSES; count += 1) {
      const next = program()
      await next.open(profile)
      programs.push(next)
    }

    const asked = programs.map((one) =>
      Promise.all(APIS.map((resource) => one.token({ resource, timeoutMs: 120_000 }))),
    )
    const answers = await Promise.all(asked.slice(KILLED))

    const [tokens = []] = answers
    const said = tokens.map(({ accessToken }) => isFor(server, accessToken))
    expect(await Promise.all(said)).toEqual(APIS.map((api) => `${api} read write`))
    const texts = answers.map((all) => all.map(({ accessToken }) => accessToken).join())
    expect(new Set(texts).size).toBe(1)
    expect(server.counters()).toMatchObject({
      posts: APIS.length - 1,
      refreshes: APIS.length - 1,
      tokensSentTwice: 0,
      familiesRevoked: 0,
      inFlightMax: 1,
    })
  },
)
