// The back ends that need no other program. `test/process/others` runs the same contract against
// Redis, PostgreSQL and browsers.

import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { describe } from "vitest"

import * as edge from "../src/edge.ts"
import * as node from "../src/index.ts"
import { memoryStore } from "../src/store/memory.ts"
import type { RefreshOnceOptions } from "../src/types.ts"
import { backEndContract, type Client, clientOf } from "./contract.ts"

type Entry = Pick<typeof node, "forget" | "refreshOnce">

const connect = ({ forget, refreshOnce }: Entry, options: RefreshOnceOptions): Client =>
  clientOf(refreshOnce(options), (token) => forget(token, options))

describe("a folder", () => {
  const folder = mkdtempSync(join(tmpdir(), "refresh-once-"))
  backEndContract(() => connect(node, { folder, sender: false }))
})

describe("memory", () => {
  backEndContract(() => connect(node, { store: "memory" }))
})

describe("a custom store that Node and an edge runtime share", () => {
  let count = 0
  backEndContract(() => connect((count += 1) % 2 === 0 ? node : edge, { store: memoryStore() }))
})
