/**
 * The types of the refresh protocol: the entries of the log (`LogEntry`), the state that every
 * member derives from them (`ClusterState`), and the messages between members. `state/apply.ts`
 * decides what an entry does, and `planner/planner.ts` what a member does next.
 *
 * The names of these fields are stored and sent, so they must not change.
 */

export * from "./attempts.ts"
export * from "./cluster-state.ts"
export type * from "./log-entries.ts"
export type * from "./messages.ts"
