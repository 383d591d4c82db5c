/**
 * How long a ticket is valid by default, in ms. It has a file of its own so that the command can
 * show it without loading the network.
 */
export const TICKET_LIFETIME_MS = 600_000
