/** Recognises and reads the tickets and codes of invitations. */

export { isWholeCode, looksLikeCode } from "../io/crypto/short-code.ts"
export { isLoopbackAddress, isWholeTicket, parseTicket } from "../io/crypto/ticket.ts"
export type { Ticket } from "../io/crypto/ticket.ts"
export { TICKET_LIFETIME_MS } from "../session/invite/ticket-lifetime.ts"
