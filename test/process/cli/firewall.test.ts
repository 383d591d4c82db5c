// Devices behind a firewall, in a network namespace.

import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { programOf } from "../../../cluster/programs.ts"
import { directory } from "../../session/profiles.ts"

const MACHINE = "--user --map-root-user --net --mount --pid --fork --kill-child --mount-proc"
const PROBE = ["sh", "-c", "ip link add lan type bridge && nft add table inet wall"]
const hasFirewall =
  spawnSync("unshare", [...MACHINE.split(" "), ...PROBE], { stdio: "ignore" }).status === 0

test.runIf(hasFirewall)(
  "each step of a setup that a firewall blocks names the port, and opening it is enough",
  { tags: "full", timeout: 300_000 },
  () => {
    const folder = directory()
    const command = [process.execPath, programOf("packages/cli/src/entry.ts")]
    const script = [join(import.meta.dirname, "firewall.sh"), folder, ...command]
    const { stderr, stdout } = spawnSync("unshare", [...MACHINE.split(" "), "sh", ...script], {
      encoding: "utf8",
      timeout: 280_000,
      // `unshare` ignores the other signals.
      killSignal: "SIGKILL",
    })
    const said = (step: string): string =>
      readFileSync(join(folder, step), "utf8").replaceAll(/\s+/g, " ")

    expect(stdout, stderr).toBe("at\n")
    const [, pairing, member] =
      /TCP port (\d+) for the invitation, and port (\d+) from then on/.exec(said("invite")) ?? []
    expect(said("shut")).toContain(`firewall must allow incoming TCP port ${pairing}.`)
    for (const step of ["join", "doctor"])
      expect(said(step)).toContain(
        `may block the connection: allow incoming TCP port ${member} on "`,
      )
    // Far more often, a call for a token fails because the other device is off.
    expect(said("token")).toContain("no valid token was available in time")
    expect(said("token")).not.toContain("TCP port")
    expect(said("status")).not.toContain("firewall")
  },
)
