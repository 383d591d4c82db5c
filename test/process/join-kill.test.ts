// @module-tag long

// The primary process is killed at each step of a join that gives its login up.

import { expect, test } from "vitest"

import { loggedIn, open, server } from "../session/profiles.ts"
import { child, moduleUrl } from "./children.ts"

const cluster = { listen: ["127.0.0.1:0"] }

/** Each moment is a statement, how often it has come by then, and the profile that is left. */
const MOMENTS = [
  ["after the old member has closed", "UPDATE fence", 1, "old"],
  ["within the transaction", "DELETE FROM blob", 1, "old"],
  ["before the new member starts", "UPDATE fence", 2, "new"],
] as const

async function home(statement: string, count: number, joins: boolean) {
  const as = await server()
  const { session: desk } = await loggedIn(as, { name: "desk", cluster })
  const { profile, session } = await loggedIn(as, { name: "laptop", cluster })
  const tokens = { old: session.peekToken().accessToken, new: desk.peekToken().accessToken }
  await session.close()
  const { ticket } = await desk.invite()
  const primary = child(`
    import { DatabaseSync } from "node:sqlite"
    import { openSession } from ${moduleUrl("src/index.ts")}
    const session = await openSession({ profile: ${JSON.stringify(profile)}, waitForMember: true })
    const { prepare } = DatabaseSync.prototype
    let seen = 0
    DatabaseSync.prototype.prepare = function (sql) {
      if (sql.startsWith("${statement}") && ++seen === ${count}) process.kill(process.pid, "SIGKILL")
      return prepare.call(this, sql)
    }
    console.log("ready")
    setInterval(() => {}, 1_000)
    if (${joins}) await session.join("${ticket}", { discardLogin: true })`)
  expect(await primary.line()).toBe("ready")
  return { as, desk, primary, profile, ticket, tokens }
}

test.for(MOMENTS)("a kill %s leaves a whole profile", async ([, statement, count, left]) => {
  const { as, desk, primary, profile, ticket, tokens } = await home(statement, count, true)
  await primary.rest()

  const session = await open({ profile })

  expect((await session.getToken()).accessToken).toBe(tokens[left])
  expect(await session.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
  if (left === "old") await session.join(ticket, { discardLogin: true })
  expect([session, desk].map((one) => one.status().members.length)).toEqual([2, 2])
  expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
})

test.for(MOMENTS)(
  "an IPC client finishes its join after a kill %s",
  async ([, statement, count]) => {
    const { as, primary, profile, ticket, tokens } = await home(statement, count, false)
    const sessions = [await open({ profile }), await open({ profile })] as const

    await sessions[0].join(ticket, { discardLogin: true })

    expect(await primary.rest()).toEqual([])
    for (const session of sessions) expect((await session.getToken()).accessToken).toBe(tokens.new)
    expect(as.counters().posts).toBe(0)
  },
)
