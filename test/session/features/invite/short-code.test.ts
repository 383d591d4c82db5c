import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { memberKeyOf } from "../../../../src/io/crypto/member-key.ts"
import { codeText, parseCode } from "../../../../src/io/crypto/short-code.ts"
import { parseTicket, type Ticket, ticketText } from "../../../../src/io/crypto/ticket.ts"
import {
  createPairingGuessLimiter,
  type PairingGuessLimiter,
} from "../../../../src/io/machine/pairing-guesses.ts"
import {
  offerShortCode,
  type ShortCodeInvitation,
  fetchTicketForCode,
} from "../../../../src/session/features/invite/short-code.ts"
import { removeFolder } from "../../../helpers/folders.ts"

const TICKET: Ticket = {
  inviter: memberKeyOf(new Uint8Array(32).fill(7)),
  secret: new Uint8Array(16).fill(9),
  expiresAtMs: 1_800_000_000_000,
  addresses: ["/ip4/192.0.2.7/tcp/4001"],
}

function guessLog(wallMs: () => number = Date.now): PairingGuessLimiter {
  const directory = mkdtempSync(join(tmpdir(), "quorate-guesses-"))
  onTestFinished(() => removeFolder(directory))
  return createPairingGuessLimiter(join(directory, "guesses"), wallMs)
}

async function spoken(
  log: PairingGuessLimiter = guessLog(),
): Promise<ShortCodeInvitation & { burnt: number }> {
  const addresses = ["/ip6/::1/tcp/4001", "/ip4/127.0.0.1/tcp/4001"]
  const state = { burnt: 0 }
  const burnt = (): void => void (state.burnt += 1)
  const invitation = await offerShortCode({
    ticket: ticketText(TICKET),
    addresses,
    guesses: log,
    codeUsedUp: burnt,
  })
  onTestFinished(async () => invitation.close())
  return Object.assign(state, invitation)
}

/** A code with the same address and another secret. */
function wrong(code: string): string {
  const { address, secret } = parseCode(code)
  return codeText({ address, secret: secret ^ 1 }) ?? ""
}

test("a pairing code returns its ticket only once", async () => {
  const { burnt, code } = await spoken()

  expect(await fetchTicketForCode(code.toLowerCase())).toEqual(parseTicket(ticketText(TICKET)))

  await expect(fetchTicketForCode(code)).rejects.toMatchObject({
    code: "BAD_TICKET",
    message: "the code was already tried, and each code allows only one guess",
  })
  expect(burnt).toBe(0)
})

test("a wrong guess invalidates the pairing code, and the inviter is told", async () => {
  const log = guessLog()
  const invitation = await spoken(log)

  await expect(fetchTicketForCode(wrong(invitation.code))).rejects.toMatchObject({
    message: "the code is wrong. Each code allows only one guess, so create a new one",
  })

  await expect.poll(() => invitation.burnt).toBe(1)
  await expect(fetchTicketForCode(invitation.code)).rejects.toMatchObject({ code: "BAD_TICKET" })
  expect(log.lockedUntilMs()).toBeNull()
})

test("a wrong guess invalidates the pairing code even if the guess cannot be recorded on the disk", async () => {
  const fullDisk = createPairingGuessLimiter(tmpdir(), Date.now)
  const invitation = await spoken(fullDisk)

  await expect(fetchTicketForCode(wrong(invitation.code))).rejects.toMatchObject({
    code: "BAD_TICKET",
  })

  await expect.poll(() => invitation.burnt).toBe(1)
})

test("three wrong guesses lock pairing codes for ten minutes, in every process of the profile", async () => {
  let nowMs = 1_000_000_000
  const log = guessLog(() => nowMs)
  for (let at = 0; at < 3; at += 1) log.failed()

  await expect(spoken(log)).rejects.toMatchObject({ code: "PAIRING_LOCKED", kind: "refused" })
  expect(log.lockedUntilMs()).toBe(nowMs + 600_000)

  nowMs += 600_000
  expect(log.lockedUntilMs()).toBeNull()
  expect((await spoken(log)).code).toMatch(/^.{4}-.{4}-.{4}-.{4}$/)
})

test("a withdrawn pairing code is reported as rejected, not as unreachable", async () => {
  const invitation = await spoken()
  await invitation.close()

  await expect(fetchTicketForCode(invitation.code)).rejects.toMatchObject({ kind: "refused" })
})
