/** The tickets of a profile that are still open. `quorate status` loads this module. */

export { openTickets, TICKETS_FOLDER } from "../io/machine/open-tickets.ts"
export type { OpenTicket } from "../io/machine/open-tickets.ts"
