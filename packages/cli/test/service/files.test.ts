import childProcess, { spawnSync } from "node:child_process"
import { mkdirSync, writeFileSync } from "node:fs"
import { userInfo } from "node:os"
import { dirname, join } from "node:path"

import { expect, test, vi } from "vitest"

import {
  parseServiceCommand,
  type Service,
  buildServiceDefinition,
  chosenDirectories,
  setServiceVariables,
} from "../../src/service/files.ts"
import { isPosix, pretend } from "../../../../test/helpers/portable.ts"
import { replaceIn } from "../../../../test/io/machine/imitated.ts"
import { directory } from "../../../../test/session/profiles.ts"

/** A path that people may really have. Without quotes it would end a word or name a variable. */
const PROFILE = `/home/ada/My "files" & 100% $HOME/<q>`
const COMMAND = ["/usr/bin/node", "/opt/quorate/entry.cjs"]

function service(platform: NodeJS.Platform): Service {
  vi.stubEnv("HOME", "/home/ada/")
  pretend(platform)
  return buildServiceDefinition({ profile: PROFILE, isDefault: false, command: COMMAND })
}

test.runIf(isPosix)(
  "a systemd unit passes the profile's path unchanged, and waits for the refresh worker when it stops",
  () => {
    const { install, name, path, text } = service("linux")

    expect(path).toBe(`/home/ada/.config/systemd/user/${name}.service`)
    expect(text).toContain(
      String.raw`ExecStart="/usr/bin/node" "/opt/quorate/entry.cjs" "run" "--profile" "/home/ada/My \"files\" & 100%% $$HOME/<q>"`,
    )
    expect(text).toContain("KillMode=control-group\nTimeoutStopSec=135\n")
    expect(install.slice(1)).toEqual([
      ["systemctl", "--user", "enable", `${name}.service`],
      ["systemctl", "--user", "restart", `${name}.service`],
    ])
  },
)

test.runIf(isPosix)("a dollar sign in the path of a unit's program is not escaped", () => {
  pretend("linux")
  const command = ["/opt/a$$b/node", "/opt/a$b/entry.cjs"]
  const { text } = buildServiceDefinition({ profile: "/p", isDefault: true, command })

  expect(text).toContain(`ExecStart="/opt/a$$b/node" "/opt/a$$b/entry.cjs"`)
  expect(parseServiceCommand(text).slice(0, 2)).toEqual(command)
})

test.skipIf(spawnSync("systemd-analyze", ["--version"]).status !== 0)(
  "`systemd-analyze verify` accepts the unit",
  () => {
    const home = directory()
    vi.stubEnv("HOME", home)
    const { path, text } = buildServiceDefinition({
      profile: join(home, `100% "$HOME"`),
      isDefault: true,
      command: [process.execPath, "entry.cjs"],
    })
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)

    const { status, stderr } = spawnSync("systemd-analyze", ["verify", "--man=no", path], {
      encoding: "utf8",
    })

    expect({ status, stderr: stderr.split("\n").filter((line) => line.includes(path)) }).toEqual({
      status: 0,
      stderr: [],
    })
  },
)

test("the service inherits the variables that requests depend on, except those with a password", () => {
  const environment = {
    NODE_EXTRA_CA_CERTS: "/etc/ssl/100% mine.pem",
    NODE_USE_SYSTEM_CA: undefined,
    HTTPS_PROXY: undefined,
    https_proxy: "http://ada:secret@proxy.example:8080",
    ALL_PROXY: undefined,
    all_proxy: undefined,
    NO_PROXY: "10.0.0.1",
  }
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value)

  const unit = service("linux").text
  expect(unit).toContain('Environment="NODE_EXTRA_CA_CERTS=/etc/ssl/100%% mine.pem"\n')
  expect(unit).not.toContain("secret")
  expect(service("darwin").text).toMatch(/<key>NO_PROXY<\/key>\s*<string>10\.0\.0\.1<\/string>/)
})

test.runIf(isPosix)(
  "the service uses the home and state directories that the user has chosen",
  () => {
    vi.stubEnv("XDG_STATE_HOME", "/data/my state")
    const unit = service("linux").text
    expect(unit).toContain('Environment="HOME=/home/ada/"\n')
    expect(unit).toContain('Environment="XDG_STATE_HOME=/data/my state"\n')
    expect(service("darwin").text).toMatch(/<key>HOME<\/key>\s*<string>\/home\/ada\/</)

    vi.stubEnv("HOME", userInfo().homedir)
    vi.stubEnv("XDG_STATE_HOME", "relative")
    expect(chosenDirectories()).toEqual([])
  },
)

test("a launch agent has a string of its own for each argument", () => {
  const { install, path, text } = service("darwin")

  expect(text).toContain(`<string>/home/ada/My "files" &amp; 100% $HOME/&lt;q&gt;</string>`)
  expect(text).toMatch(/<key>AbandonProcessGroup<\/key>\s*<true\/>/)
  expect(text).toMatch(/<key>ExitTimeOut<\/key>\s*<integer>60</)
  expect(install).toEqual([["launchctl", "bootstrap", `gui/${process.getuid?.()}`, path]])
})

test("a Windows task starts when its user logs in, and has no time limit", () => {
  const { encoding, install, name, path, status, text } = service("win32")

  expect(Buffer.from(text, encoding).subarray(0, 4).toString("hex")).toBe("fffe3c00")
  expect(text).toContain("<LogonTrigger>")
  expect(text).toContain("<ExecutionTimeLimit>PT0S</ExecutionTimeLimit>")
  expect(status.at(-1)).toBe(
    `exit [int]((Get-ScheduledTask -TaskName '${name}').State -ne 'Running')`,
  )
  expect(install[0]?.slice(1)).toEqual(["/Create", "/F", "/TN", name, "/XML", path])
})

test("a Windows task is started again after a crash, but not while it is stopped", () => {
  const { name, stop, text } = service("win32")

  expect(text).toMatch(/<TimeTrigger>\s*<Repetition>\s*<Interval>PT1M</)
  expect(text).toContain("<MultipleInstancesPolicy>IgnoreNew<")
  expect(stop[0]?.slice(1)).toEqual(["/Change", "/TN", name, "/DISABLE"])
  expect(parseServiceCommand(text).at(-1)).toBe("--task")
})

test.each(["linux", "darwin", "win32"] as const)(
  "the command can be read back from the service's file on %s",
  (platform) => {
    const command = [String.raw`C:\new & 100% $HOME\<node>`, "--no-opt", "/opt/entry.cjs"]
    pretend(platform)
    const { text } = buildServiceDefinition({ profile: "/p", isDefault: true, command })

    expect(parseServiceCommand(text).slice(0, 4)).toEqual([...command, "run"])
  },
)

test("a Windows service uses absolute paths, so it never starts a program from the working directory", () => {
  const { install, status, stop, text, uninstall } = service("win32")
  const [, command] = /<Command>(.+)<\/Command>/.exec(text) ?? []

  for (const program of [
    command,
    ...[...install, ...uninstall, ...stop, status].map(([one]) => one),
  ])
    expect(program).toMatch(/^[A-Z]:\\Windows\\System32\\.+\.exe$/i)
})

test("a Windows task names its user by SID, because SSH reports a domain that doesn't exist", () => {
  vi.stubEnv("USERDOMAIN", "WORKGROUP")
  replaceIn(childProcess, { execFileSync: () => '"pc\\ada","S-1-5-21-1-2-3-1001"\r\n' })

  expect(service("win32").text).toContain("<UserId>S-1-5-21-1-2-3-1001</UserId>")
})

test("a Windows task gets the shell's proxy, and no other variable, through its arguments", () => {
  vi.stubEnv("HTTPS_PROXY", "http://proxy.example:8080")
  const words = parseServiceCommand(service("win32").text)
  vi.stubEnv("HTTPS_PROXY", undefined)
  vi.stubEnv("NODE_OPTIONS", "")

  setServiceVariables([
    ...words.filter((_, at) => words[at - 1] === "--variable"),
    "NODE_OPTIONS=x",
  ])

  expect(process.env).toMatchObject({ HTTPS_PROXY: "http://proxy.example:8080", NODE_OPTIONS: "" })
})

test("a carriage return can't begin a new line in a systemd unit", () => {
  vi.stubEnv("NO_PROXY", "a\rExecStartPre=/bin/false")
  pretend("linux")
  const { text } = buildServiceDefinition({
    profile: "/p\rq",
    isDefault: true,
    command: ["/n\rode"],
  })

  expect(text).not.toContain("\r")
  expect(parseServiceCommand(text)).toEqual(["/n\rode", "run", "--profile", "/p\rq"])
})
