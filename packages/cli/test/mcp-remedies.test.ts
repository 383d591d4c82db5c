import { expect, test } from "vitest"

import { sharedFolderError } from "../../../src/io/machine/profile.ts"
import { runHere } from "../../../test/process/cli/run-here.ts"
import { remedyFor, withFolderRemedy } from "../src/commands/mcp/remedies.ts"

test.runIf(process.platform === "linux")(
  "a home on a network drive is told which variable moves the logins",
  () => {
    const error = sharedFolderError("/net/x", { type: "network", name: "NFS" })

    expect(remedyFor(error)).toMatch(/XDG_STATE_HOME.*MCP client's configuration/)
    expect(withFolderRemedy(error)).toMatchObject({ hint: remedyFor(error) })
  },
)

test.for([["mcp"], ["mcp", "login"]])("the help of %j has no --profile", async (words) => {
  const { stdout } = await runHere([...words, "--help"], { ...process.env }, "").ended

  expect(stdout).toContain("--json")
  expect(stdout).not.toContain("--profile")
})

test("--profile gets a note, and the command goes on", async () => {
  expect(
    await runHere(["mcp", "list", "--profile", "x"], { ...process.env }, "").ended,
  ).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("--profile has no effect"),
  })
})
