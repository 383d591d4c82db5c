// What the status and errors blame while the storage witness is slow.

import { expect, test } from "vitest"

import { Apart } from "./storage-household.ts"

test.for([
  ["tokens", null],
  ["an error", { status: 429 }],
] as const)("a server that has responded with %s isn't called slow", async ([, outage]) => {
  const apart = await Apart.paired()
  const { home, laptop, storage } = apart
  await apart.open(laptop)
  const { accessToken: rejected } = await home.getToken(laptop)
  home.world.server.setFaults({ outage })
  storage.writeMs = 12_000
  laptop.application.session.getToken({ rejected, timeoutMs: 60_000 }).catch(() => {})

  const causes = new Set<string | null>()
  for (let second = 0; second < 40; second += 1) {
    await home.runFor(1_000)
    if (laptop.status().holder !== null) causes.add(laptop.status().cause)
  }

  expect(causes).toContain("token_pending")
  expect(causes).not.toContain("slow_answer")
})

test("imported tokens that can't be committed name the storage's problem", async () => {
  const apart = await Apart.paired()
  const { home, laptop, storage } = apart
  storage.fault = () => "request lost"
  await apart.open(laptop)
  const tokens = { access_token: "at", refresh_token: "rt", expires_in: 3_600 }

  await expect(home.finish(laptop.application.session.login(tokens))).rejects.toMatchObject({
    code: "NO_QUORUM",
    problem: "unreachable",
  })
})
