// Devices that have all moved to another network. Each one is in a network namespace.

import { spawnSync } from "node:child_process"
import { join } from "node:path"

import { expect, test } from "vitest"

import { programOf } from "../../../cluster/programs.ts"
import { directory } from "../../session/profiles.ts"

const MACHINE = "--user --map-root-user --net --mount --pid --fork --kill-child --mount-proc"
const ADD_BRIDGE = ["ip", "link", "add", "bridge", "type", "bridge"]
const hasNetworks =
  spawnSync("unshare", [...MACHINE.split(" "), ...ADD_BRIDGE], { stdio: "ignore" }).status === 0

test.runIf(hasNetworks).each([
  ["with a new ticket", "ticket", "the ticket tells where the other one is now"],
  ["on both at the same time", "search", "run `quorate up` there now, too"],
  ["on a third one a moment later", "late", "isn't connected. If it has moved to another network"],
  ["with a storage witness doesn't wait, and", "storage", null],
])(
  "`up` %s brings devices together that have all moved",
  { tags: "full", timeout: 300_000 },
  (_, how, says) => {
    const command = [process.execPath, programOf("packages/cli/src/entry.ts")]
    const script = [join(import.meta.dirname, "moved.sh"), how, directory(), ...command]
    const { stderr, stdout } = spawnSync("unshare", [...MACHINE.split(" "), "sh", ...script], {
      encoding: "utf8",
      timeout: 280_000,
      // `unshare` ignores the other signals.
      killSignal: "SIGKILL",
    })

    expect(stdout, stderr).toMatch(
      /^the devices are connected\nthe devices have moved\n[^]*the devices have found each other\n$/,
    )
    expect(stderr.includes(says ?? "run `quorate up` there within")).toBe(says !== null)
    expect(stderr).not.toContain("no response from")
  },
)
