import { expect, test } from "vitest"

import { type Lab, lab } from "./quorate.ts"

/**
 * Loses the response of a refresh. Waits until the profile's files show that, because nobody can
 * say how long it takes.
 */
async function loseAnswer(one: Lab): Promise<void> {
  const refresh = one.start("token", "--force")
  // Until the request was sent, a question could make its own process the host.
  await expect.poll(() => one.server.counters().posts).toBe(1)
  const cause = async (): Promise<unknown> => (await one.json("status")).value["cause"]
  await expect.poll(cause, { interval: 200 }).toBe("in_doubt")
  refresh.process.kill("SIGTERM")
  expect(await refresh.ended).toMatchObject({ code: 143, stdout: "" })
}

test("`takeover` without a terminal prints the risk, and sends nothing until --yes is given", async () => {
  const one = await lab()
  await one.loggedIn()

  const refused = await one.json("takeover")
  const posts = one.server.counters().posts
  const done = await one.json("takeover", "--yes")

  expect(refused).toMatchObject({
    code: 2,
    value: { error: { code: "USAGE", hint: expect.stringMatching(/--yes/) } },
  })
  expect(JSON.stringify(refused.value)).toContain("there is no risk")
  expect(posts).toBe(0)
  expect(done).toMatchObject({ code: 0, value: { cost: "safe", spent: true, generation: 2 } })
  expect(Object.keys(done.value)).toEqual([
    "cost",
    "because",
    "holder",
    "spent",
    "generation",
    "epoch",
    "expires_at",
  ])
  expect(one.server.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
  const text = await one.run("takeover", "--yes")
  expect(text.stdout).toMatch(/^Refreshed: a new token, valid until /)
  expect(text.stderr).toContain("there is no risk")
})

test(
  "`takeover` of an unclear refresh warns that the login may end, and reports if it has",
  { tags: "long" },
  async () => {
    const one = await lab({ dropReplyAfterCommit: 1 })
    await one.loggedInWith("--replay-policy", "strict")
    await loseAnswer(one)

    const refused = await one.run("takeover")
    const done = await one.json("takeover", "--yes")

    expect(refused).toMatchObject({ code: 2, stdout: "" })
    expect(refused.stderr).toMatch(
      /The response to the refresh by ".+" was lost.*have to log in again/,
    )
    expect(done).toMatchObject({ code: 3, value: { error: { code: "LOGIN_REQUIRED" } } })
    expect(one.server.counters()).toMatchObject({ posts: 2, familiesRevoked: 1 })
  },
)

test(
  "`takeover` keeps the login if a second use is harmless at the server",
  { tags: "long" },
  async () => {
    const one = await lab({
      dropReplyAfterCommit: 1,
      replayPolicy: { type: "grace", windowSeconds: 600, answers: "new" },
    })
    await one.loggedInWith("--replay-policy", "grace:600")
    await loseAnswer(one)

    const done = await one.json("takeover", "--yes")

    const value = { cost: "risky", because: "in_doubt", spent: true, generation: 2 }
    expect(done).toMatchObject({ code: 0, value })
    expect(done.value["holder"]).toMatch(/^z6Mk/)
    expect(await one.run("token")).toMatchObject({ code: 0 })
  },
)

test("`takeover` through a running host sends one request", async () => {
  const one = await lab()
  await one.loggedIn()
  const host = one.start("run")
  await host.prints(/started/)

  expect(await one.json("takeover", "--yes")).toMatchObject({ code: 0, value: { generation: 2 } })

  expect(one.server.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
})

test("`takeover` reports that the server rejects the client, after only one request", async () => {
  const refusal = { status: 401, remaining: 99, retryAfter: null, error: "invalid_client" }
  const one = await lab({ turnAway: refusal })
  await one.loggedIn()

  const refused = await one.json("takeover", "--yes")

  const message = expect.stringContaining("invalid_client")
  expect(refused).toMatchObject({ code: 6, value: { error: { code: "CLIENT_REFUSED", message } } })
  expect(one.server.counters().posts).toBe(1)
})

test("`takeover` without a login exits with 3", async () => {
  const one = await lab()
  await one.setUp()

  expect(await one.json("takeover", "--yes")).toMatchObject({
    code: 3,
    value: { error: { code: "LOGIN_REQUIRED", message: expect.stringMatching(/never_logged_in/) } },
  })
})
