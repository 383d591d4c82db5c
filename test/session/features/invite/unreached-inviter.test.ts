// What a joining device is told if it gets no connection to its inviter.

import { expect, test } from "vitest"

import {
  invitationClosed,
  inviterUnreachableHint,
} from "../../../../src/session/features/invite/ticket-client.ts"

const ELSEWHERE = ["/ip4/192.0.2.1/tcp/4001"]

test("the hint for an inviter that doesn't respond names a VPN", () => {
  expect(inviterUnreachableHint(ELSEWHERE)).toMatch(
    /same network, that no VPN blocks the local network/,
  )
})

test.each(["ticket", "code"] as const)(
  "after a refused connection, a used %s comes before a VPN",
  (what) => {
    expect(invitationClosed(what, ELSEWHERE)).toMatchObject({
      code: "BAD_TICKET",
      message: expect.stringMatching(
        new RegExp(`the ${what} was used, withdrawn or has expired; .*VPN`),
      ),
      hint: expect.stringMatching(/^Ask for a new ticket.*no VPN blocks the local network/),
    })
  },
)

test("no VPN is blamed for a refusal on loopback", () => {
  const { hint, message } = invitationClosed("ticket", ["/ip4/127.0.0.1/tcp/4001"])

  expect(`${message} ${hint}`).not.toContain("VPN")
})
