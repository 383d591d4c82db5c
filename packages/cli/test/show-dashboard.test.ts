import { expect, test } from "vitest"

import { dashboardUrls } from "../src/commands/gateway/show-dashboard.ts"

test("a gateway that listens on all addresses shows those that a phone can open", () => {
  const places = (listen: readonly string[]): readonly string[] =>
    listen[0] === "/ip4/0.0.0.0/tcp/7867" ? ["192.0.2.7:7867", "198.51.100.7:7867"] : []

  expect(dashboardUrls("https://0.0.0.0:7867/dashboard/#key", places)).toEqual([
    "https://192.0.2.7:7867/dashboard/#key",
    "https://198.51.100.7:7867/dashboard/#key",
  ])
  expect(dashboardUrls("http://127.0.0.1:7867/dashboard/#key", places)).toEqual([
    "http://127.0.0.1:7867/dashboard/#key",
  ])
})
