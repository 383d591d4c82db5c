/** What the gateway measures its sessions with. */

export { accountMetrics } from "./accounts.ts"
export { sessionMetrics } from "./prometheus.ts"
export type { SessionMetrics } from "./prometheus.ts"
