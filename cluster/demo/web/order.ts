/** Parses the actions that the user chooses on the demonstration's page. */

import { QuorateError } from "../../../src/core/base/errors.ts"
import type { Order } from "./picture.ts"

const TO_A_MEMBER = new Set(["ask", "cut", "freeze", "kill", "sleep", "standby", "undo"])
const TO_ALL = new Set(["drop", "login", "lose-quorum", "offline", "online", "stampede"])

/** @throws QuorateError `USAGE`. */
export function parseOrder(value: unknown): Order {
  const order = typeof value === "object" && value !== null && "do" in value ? value : { do: "" }
  const what = String(order.do)
  if (TO_ALL.has(what)) return { do: what } as Order
  const who = "who" in order && typeof order.who === "string" ? order.who : null
  if (TO_A_MEMBER.has(what) && who !== null) return { do: what, who } as Order
  throw new QuorateError("USAGE", "usage", "unknown action")
}
