import { chmodSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { isPosix, pretend } from "../../helpers/portable.ts"
import { directory } from "../../session/profiles.ts"
import { canShowBrowser, openBrowser } from "../../../src/io/machine/browser.ts"
import { setVariables } from "./imitated.ts"

const UNSET = {
  BROWSER: undefined,
  DISPLAY: undefined,
  SSH_CONNECTION: undefined,
  SSH_TTY: undefined,
  WAYLAND_DISPLAY: undefined,
}

test.each([
  [{ DISPLAY: ":0" }, "linux", true],
  [{ WAYLAND_DISPLAY: "wayland-0" }, "linux", true],
  [{ DISPLAY: "" }, "linux", false],
  [{}, "linux", false],
  [{ DISPLAY: "localhost:10.0", SSH_CONNECTION: "a b c d" }, "linux", false],
  [{}, "darwin", true],
  [{ SSH_TTY: "/dev/pts/1" }, "darwin", false],
  [{}, "win32", true],
  [{ BROWSER: "/vscode/bin/helpers/browser.sh", SSH_CONNECTION: "a b c d" }, "linux", true],
  [{ BROWSER: "/usr/bin/w3m" }, "linux", false],
  [{ BROWSER: "" }, "linux", false],
] as const)(
  "in the environment %j on %s a browser can be shown: %s",
  (environment, platform, shown) => {
    pretend(platform)
    setVariables({ ...UNSET, ...environment })

    expect(canShowBrowser()).toBe(shown)
  },
)

test.runIf(isPosix)(
  "the browser named by BROWSER gets the page's address as one argument",
  async () => {
    const program = join(directory(), "browser")
    writeFileSync(program, `#!/bin/sh\nprintf %s "$#$1" > ${program}.seen\n`)
    chmodSync(program, 0o700)
    const seen = (): string => readFileSync(`${program}.seen`, "utf8")

    setVariables({ BROWSER: `${program}:xdg-open` })
    await openBrowser("https://login.example/?a=$(id)&b")

    expect(seen()).toBe("1https://login.example/?a=$(id)&b")
  },
)

// Windows looks for a program without a path in the working directory first. If that is a folder of
// downloads, an unknown peer's file could be started instead of the system's program.
test.runIf(isPosix)("on Windows the page is opened by a program of the system", async () => {
  const path = directory()
  const program = "C:\\Windows\\System32\\rundll32.exe"
  writeFileSync(join(path, program), `#!/bin/sh\nprintf '%s ' "$@" > ${path}/seen\n`)
  chmodSync(join(path, program), 0o700)
  setVariables({ ...UNSET, PATH: `${path}:/usr/bin:/bin` })
  pretend("win32")

  await openBrowser("https://login.example/?a&b")

  expect(readFileSync(join(path, "seen"), "utf8")).toBe(
    "url.dll,FileProtocolHandler https://login.example/?a&b ",
  )
})

test.runIf(isPosix)("a browser that is missing or ends with an error is reported", async () => {
  for (const program of [join(directory(), "missing"), "false"]) {
    setVariables({ BROWSER: program })
    await expect(openBrowser("https://login.example/")).rejects.toThrow(program)
  }
})
