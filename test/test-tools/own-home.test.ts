import { equal } from "node:assert/strict"
import { readdirSync, writeFileSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"

import { afterAll, expect, test } from "vitest"

const homeOfFile = homedir()

afterAll(() => equal(homedir(), homeOfFile))

test.for([1, 2])(
  "each test has an empty home of its own, until it has cleaned up (%i)",
  (_, context) => {
    const home = homedir()
    context.onTestFinished(() => expect(homedir()).toBe(home))

    expect(home).not.toBe(homeOfFile)
    expect(readdirSync(home)).toEqual([])
    writeFileSync(join(home, "left-over"), "")
  },
)
