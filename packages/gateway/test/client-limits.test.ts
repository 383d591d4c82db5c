import { EventEmitter } from "node:events"

import { expect, test } from "vitest"

import { requestCounter } from "../src/client-limits.ts"

test("a gateway's client has a limited number of open requests, and a closed one makes room", () => {
  const countRequest = requestCounter()
  const requests: EventEmitter[] = []
  const enter = (client: string): string | null => {
    const request = new EventEmitter()
    requests.push(request)
    return countRequest(client, request)?.code ?? null
  }

  const answers = Array.from({ length: 2_049 }, () => enter("greedy"))

  expect(answers.indexOf("TOO_MANY_REQUESTS")).toBe(2_048)
  expect(enter("other")).toBeNull()
  requests[0]?.emit("close")
  expect(enter("greedy")).toBeNull()
  expect(enter("greedy")).toBe("TOO_MANY_REQUESTS")
})
