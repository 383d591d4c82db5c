/**
 * Parses the actions that the user chooses on the page, and decides whether each is possible. The
 * same rule dims a button and rejects its action.
 */

import { QuorateError } from "../../../src/core/base/errors.ts"
import { hasStandbyLogin, type Model } from "./model.ts"
import { CLUSTER_ACTIONS, MEMBER_ACTIONS, type Order, SERVER_ACTIONS } from "./picture.ts"

/** Why an action is rejected or has failed. The page's texts have each as `failed.REASON`. */
export type Reason =
  | "busy"
  | "has-quorum"
  | "has-standby"
  | "is-down"
  | "is-up"
  | "no-follower"
  | "no-leader"
  | "no-member"
  | "no-quorum"
  | "no-signals"
  | "no-token"
  | "none-down"
  | "offline"
  | "online"
  | "unfinished"

export class ActionError extends Error {
  readonly reason: Reason
  readonly who: string | null

  constructor(reason: Reason, who: string | null) {
    super(reason)
    this.reason = reason
    this.who = who
  }
}

/** Returns the order of each button, for each member. */
export function allOrders(names: readonly string[]): readonly Order[] {
  return [
    ...[...CLUSTER_ACTIONS, ...SERVER_ACTIONS].map((action) => ({ do: action })),
    ...names.flatMap((who) => MEMBER_ACTIONS.map((action) => ({ do: action, who }))),
  ]
}

/** @throws QuorateError `USAGE`. */
export function parseOrder(value: unknown, names: readonly string[]): Order {
  const given = (value ?? {}) as Readonly<Record<string, unknown>>
  const order = allOrders(names).find((one) => one.do === given["do"] && one.who === given["who"])
  if (order === undefined) throw new QuorateError("USAGE", "usage", "unknown action")
  return order
}

/** Returns null if the action is possible. */
export function obstacleTo(order: Order, model: Model): Reason | null {
  const { focus, hasQuorum, isServerOnline, leader, members } = model
  const state = members.find(({ name }) => name === order.who)?.state
  switch (order.do) {
    case "ask":
    case "cut":
    case "freeze":
    case "kill":
    case "sleep":
      if (state === "starting") return "busy"
      return state === "up" ? null : "is-down"
    case "undo":
      if (state === "starting") return "busy"
      return state === "up" ? "is-up" : null
    case "strike":
      return leader === null ? "no-leader" : null
    case "lose-quorum":
      if (!hasQuorum) return "no-quorum"
      return members.some((one) => one.state === "up" && one.name !== leader) ? null : "no-follower"
    case "restore":
      return members.some((one) => one.state !== "up" && one.state !== "starting")
        ? null
        : "none-down"
    case "standby":
      if (focus === null) return "no-member"
      if (hasQuorum) return "has-quorum"
      if (hasStandbyLogin(focus.seen)) return "has-standby"
      return isServerOnline ? null : "offline"
    case "login":
      if (!hasQuorum) return "no-quorum"
      return isServerOnline ? null : "offline"
    case "stampede":
      return focus === null ? "no-member" : null
    case "drop":
    case "offline":
      return isServerOnline ? null : "offline"
    case "online":
      return isServerOnline ? "online" : null
    default:
      return order satisfies never
  }
}
