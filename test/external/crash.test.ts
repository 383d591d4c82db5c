// Runs `npm run crash` at a few points, and checks that it would notice a disk that keeps less than
// it has promised.

import { spawnSync } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { Lab } from "../../cluster/crash/lab.ts"
import { losePower, recordRefresh } from "../../cluster/crash/power.ts"
import { seededRandom } from "../../src/core/base/random.ts"

const CRASH = join(import.meta.dirname, "../../cluster/crash.ts")

test(
  "no login is lost if a refresh is killed or its disk fails at any system call",
  { timeout: 180_000 },
  async () => {
    const args = [CRASH, "--sample", "1", "--seed", "4"]
    const { status, stderr, stdout } = spawnSync(process.execPath, args, {
      encoding: "utf8",
      timeout: 170_000,
    })

    expect(stdout + stderr).toContain("nothing was lost")
    expect(status).toBe(0)
  },
)

test("the crash test notices a record or a state that was not synced before a power failure", async () => {
  const lab = await Lab.make()
  const root = mkdtempSync(join(tmpdir(), "quorate-power-"))
  onTestFinished(async () => {
    rmSync(root, { recursive: true, force: true })
    await lab.close()
  })
  const refresh = await recordRefresh(lab, root)
  const without = (name: string) => ({
    ...refresh,
    calls: refresh.calls.filter(
      (call) => !/^f(?:data)?sync$/.test(call.name) || !call.path.includes(name),
    ),
  })

  expect(losePower(refresh, seededRandom(1), 50).violations).toEqual([])
  expect(losePower(refresh, seededRandom(1), 1)).toMatchObject({ disks: 3, violations: [] })
  expect(losePower({ ...refresh, calls: [] }, seededRandom(1)).violations).not.toEqual([])
  expect(losePower(without("courier.db"), seededRandom(1), 50).violations).toContainEqual(
    expect.stringContaining("a request left without a record"),
  )
  expect(losePower(without("state.db"), seededRandom(1), 50).violations).toContainEqual(
    expect.stringContaining("damaged"),
  )
})
