import { expect, test } from "vitest"

import { redirectUris } from "../src/redirect-ports.ts"

/** The Fetch standard blocks no port above this one. */
const LAST_BLOCKED_PORT = 10_080
/** Enough servers that almost every port is chosen for one of them. */
const SERVERS = Array.from({ length: 60_000 }, (_, at) => `https://mcp.example/${at}`)

const portOf = (uri: string): number => Number(/:(\d+)\//.exec(uri)?.[1])

/** Node's `fetch` blocks the same ports as browsers, before it calls its dispatcher. */
async function isBlocked(port: number): Promise<boolean> {
  let isDispatched = false
  const dispatch = (): never => {
    isDispatched = true
    throw new Error("nothing is sent")
  }
  await fetch(`http://127.0.0.1:${port}`, { dispatcher: { dispatch } as never }).catch(() => {})
  return !isDispatched
}

test("no server's login comes back to a port that browsers refuse to open", async () => {
  const ports = new Set(SERVERS.flatMap((url) => redirectUris({ url }).map(portOf)))

  const blocked: number[] = []
  for (const port of ports) {
    if (port <= LAST_BLOCKED_PORT && (await isBlocked(port))) blocked.push(port)
  }

  expect(blocked).toEqual([])
  expect(await isBlocked(LAST_BLOCKED_PORT)).toBe(true)
})

// Releases up to 0.4.0 registered the port in the first column and the next two ports.
test.each([
  [5_059, "https://mcp.example/37169", [5_059, 5_062, 5_063]],
  [6_000, "https://mcp.example/31852", [6_001, 6_002, 6_003]],
  [6_667, "https://mcp.example/63262", [6_670, 6_671, 6_672]],
  [8_896, "https://mcp.example/mcp", [8_896, 8_897, 8_898]],
])("a server whose ports begin at %i keeps those that browsers open", (_, url, ports) => {
  expect(redirectUris({ url }).map(portOf)).toEqual(ports)
  expect(redirectUris({ url, client: { clientId: "c" } }).map(portOf)).toEqual(ports.slice(0, 1))
})
