// A sign-out ends the device's tickets. Each further session of a profile is an IPC client.
// @module-tag long

import { expect, test } from "vitest"

import { openTickets, watchWithdrawal } from "../../../../src/io/machine/open-tickets.ts"
import { directory, loggedIn, login, open, server } from "../../profiles.ts"

const cluster = { listen: ["127.0.0.1:0"] }

async function home() {
  const as = await server()
  const { profile, session: primary } = await loggedIn(as, { cluster })
  const [inviter, other] = [await open({ profile, cluster }), await open({ profile, cluster })]
  const join = (ticket: string | null) =>
    open({ profile: directory(), cluster, ticket: ticket ?? "" })
  return { as, inviter, join, other, primary, profile }
}

test("the only device's tickets admit nobody after its sign-out, in any process", async () => {
  const { as, inviter, join, other, primary, profile } = await home()
  const invitation = await inviter.invite()
  const left = await inviter.leaveTicket(60_000)

  await other.signOut()
  await login(as, other)

  expect(openTickets(profile)).toEqual([])
  for (const ticket of [invitation.ticket, left])
    await expect(join(ticket)).rejects.toMatchObject({ code: "BAD_TICKET" })
  expect(await invitation.ended).toEqual({ type: "withdrawn" })
  expect(primary.status().members).toHaveLength(1)

  const newcomer = await join((await inviter.invite()).ticket)
  expect((await newcomer.getToken()).accessToken).toBe(other.peekToken().accessToken)
})

test("a sign-out while the user is asked admits nobody", async () => {
  const { inviter, join, other, primary } = await home()
  const { ticket } = await inviter.invite({ confirm: () => other.signOut().then(() => true) })

  await expect(join(ticket)).rejects.toMatchObject({ kind: expect.any(String) })

  expect(primary.status().members).toHaveLength(1)
})

test("a device that leaves withdraws its tickets, and a logout doesn't", async () => {
  const { inviter, join, other } = await home()
  const [used, unused] = [await inviter.invite(), await inviter.invite()]
  await other.logout()
  await join(used.ticket)

  await other.signOut()

  expect(await unused.ended).toEqual({ type: "withdrawn" })
})

test("a process that was stalled sees the withdrawal even after the next login", async () => {
  const { inviter, join, other, profile } = await home()
  await join((await inviter.invite()).ticket)
  const isWithdrawn = watchWithdrawal(profile)

  await other.signOut()
  await other.login({ access_token: "a", refresh_token: "r", expires_in: 3_600 })

  expect(isWithdrawn()).toBe(true)
})
