import { spawnSync } from "node:child_process"

import { expect, test } from "vitest"

import { manualPage } from "../../scripts/reference/manual-page.ts"

test("the manual page has every command with its options and examples", () => {
  const page = manualPage("1.2.3")

  expect(page).toMatch(/^\.TH QUORATE 1 "" "quorate 1\.2\.3"/)
  for (const name of ["up [ticket...]", "service install", "gateway secret [client]"]) {
    expect(page).toContain(`.SS "quorate ${name}"`)
  }
  expect(page).toContain(String.raw`\fB\-\-client\-id <id>\fR`)
  expect(page).toContain(String.raw`  quorate reset && quorate up`)
  expect(page).not.toContain("--background")
})

test.skipIf(spawnSync("groff", ["--version"]).status !== 0)(
  "groff finds no mistake in the manual page",
  () => {
    const { status, stderr, stdout } = spawnSync("groff", ["-man", "-Tutf8", "-ww", "-rLL=100n"], {
      input: manualPage("1.2.3"),
      encoding: "utf8",
    })

    expect({ status, stderr }).toEqual({ status: 0, stderr: "" })
    expect(stdout).toContain("quorate invite --ssh laptop")
  },
)
