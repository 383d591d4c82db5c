/**
 * The files that make each system start `quorate run` when its user logs in: a systemd unit, a
 * launch agent, or a Windows task. When the service ends, a refresh in progress must still get its
 * response. So systemd waits for all processes of the unit, and launchd waits for the member and
 * leaves the others running.
 */

import { createHash } from "node:crypto"
import { homedir, userInfo } from "node:os"
import { isAbsolute, join } from "node:path"

import { LAUNCH_AGENT_PREFIX } from "../exit.ts"
import { tryOrNull } from "#base/errors"
import { userName } from "#system/names"
import { ownSid, systemTool } from "#internal/io/machine/windows/access"

export interface Service {
  /** Different for each profile. */
  readonly name: string
  readonly path: string
  readonly text: string
  /** A part of the text that outdated service files lack. */
  readonly newestSetting: string
  /** The folder for the service's own copy of Node and quorate, if it needs one. */
  readonly copies: string
  /** @defaultValue UTF-8 */
  readonly encoding?: BufferEncoding
  /** The commands to run, in this order. */
  readonly install: readonly ServiceManagerCommand[]
  /**
   * Keeps the service running while its user is logged out. The system may reject. Missing if the
   * system can't do that, or does it anyway.
   */
  readonly always?: ServiceManagerCommand
  readonly uninstall: readonly ServiceManagerCommand[]
  /** Ends the service until it is installed again. */
  readonly stop: readonly ServiceManagerCommand[]
  /** The command that shows what the service printed. Missing if the system doesn't keep it. */
  readonly log?: string
  /** Exits with 0 while the service runs. */
  readonly status: ServiceManagerCommand
}

export type ServiceManagerCommand = readonly [program: string, ...args: string[]]

interface ServiceOptions {
  readonly profile: string
  /** Whether commands use this profile when none is named. */
  readonly isDefault: boolean
  /** The program and arguments that start `quorate`. */
  readonly command: readonly string[]
  /** Where systemd looks for this user's units. @defaultValue `~/.config/systemd/user` */
  readonly unitFolder?: string | undefined
}

/** Longer than a token request may take (120 s), with the commit of its result. */
const SYSTEMD_STOP_TIMEOUT = "TimeoutStopSec=135"
/** By default launchd kills an agent after 5 s. */
const LAUNCHD_STOP_TIMEOUT = "<key>ExitTimeOut</key>\n  <integer>60</integer>"
/** Normal priority. The default, 7, is below that, also for the disk. */
const TASK_PRIORITY = "<Priority>5</Priority>"

/** Requests may depend on these: a company's certificates, and the proxy of its network. */
const VARIABLES = [
  "NODE_EXTRA_CA_CERTS",
  "NODE_USE_SYSTEM_CA",
  "HTTPS_PROXY",
  "ALL_PROXY",
  "NO_PROXY",
]

/**
 * Returns the variables of this process that a service needs too. Leaves out a proxy's address that
 * contains a password, because other users may be able to read the service's file.
 */
export function serviceVariables(): readonly (readonly [name: string, value: string])[] {
  const ofRequests = VARIABLES.flatMap((name) => {
    // A value from a file with Windows' line ends has a carriage return.
    const value = (process.env[name] ?? process.env[name.toLowerCase()] ?? "").trim()
    return value === "" || value.includes("@") ? [] : [[name, value] as const]
  })
  return [...chosenDirectories(), ...ofRequests]
}

/**
 * Returns the variables with which the user has moved quorate's state. A service manager and cron
 * don't have them, so the member would use other restore notes and gateway records than commands.
 */
export function chosenDirectories(): readonly (readonly [name: string, value: string])[] {
  if (process.platform === "win32") return []
  const { HOME = "", XDG_STATE_HOME = "" } = process.env
  const home = HOME === tryOrNull(() => userInfo().homedir) ? "" : HOME
  return Object.entries({ HOME: home, XDG_STATE_HOME }).filter(([, path]) => isAbsolute(path))
}

/** Sets the variables that a Windows task got as arguments, each in the form `NAME=VALUE`. */
export function setServiceVariables(assignments: readonly string[]): void {
  for (const assignment of assignments) {
    const name = VARIABLES.find((one) => assignment.startsWith(`${one}=`))
    if (name !== undefined) process.env[name] = assignment.slice(name.length + 1)
  }
}

export function buildServiceDefinition({
  command,
  isDefault,
  profile,
  unitFolder,
}: ServiceOptions): Service {
  const hash = createHash("sha256").update(profile).digest("hex").slice(0, 8)
  const name = isDefault ? "quorate" : `quorate-${hash}`
  const words = [...command, "run", "--profile", profile]
  if (process.platform === "darwin") return launchAgent(name, words)
  if (process.platform !== "win32") return systemdUnit(name, words, unitFolder)
  // A task has no environment of its own.
  const variables = serviceVariables().flatMap((pair) => ["--variable", pair.join("=")])
  return windowsTask(name, [...words, ...variables, "--task"])
}

/** Reads the command line back from the text of an installed service. */
export function parseServiceCommand(text: string): readonly string[] {
  if (process.platform === "darwin") {
    const [list = ""] = /<array>.*?<\/array>/s.exec(text) ?? []
    return [...list.matchAll(/<string>([^<]*)/g)].map(([, word = ""]) => fromXmlText(word))
  }
  return process.platform === "win32"
    ? quotedWords(fromXmlText(/<Arguments>([^<]*)/.exec(text)?.[1] ?? ""))
    : quotedWords(/^ExecStart=(.*)/m.exec(text)?.[1]).map((word, at) =>
        fromSystemdWord(word, at > 0),
      )
}

function systemdUnit(
  name: string,
  words: readonly string[],
  unitFolder = join(homedir(), ".config", "systemd", "user"),
): Service {
  const unit = `${name}.service`
  const systemctl = (...args: readonly string[]): ServiceManagerCommand => [
    "systemctl",
    "--user",
    ...args,
  ]
  return {
    name,
    path: join(unitFolder, unit),
    newestSetting: SYSTEMD_STOP_TIMEOUT,
    copies: join(homedir(), ".local", "share", `${name}-service`),
    text: `[Unit]
Description=quorate: shares a login between programs and devices
# Without its program the service would fail again and again.
ConditionFileIsExecutable=${words[0]?.replaceAll("%", "%%").replaceAll(/[\r\n]/g, "?")}

[Service]
ExecStart=${words.map((word, at) => systemdWord(word, at > 0)).join(" ")}
${serviceVariables()
  .map(([name, value]) => `Environment=${systemdWord(`${name}=${value}`, false)}\n`)
  .join("")}Restart=on-failure
RestartSec=5
# It was ended with \`kill\`, for example by \`apt remove\`.
SuccessExitStatus=143
# The profile is missing or can't be used. Starting again wouldn't help.
RestartPreventExitStatus=2 3
# A separate process finishes a refresh that is in progress, and a shutdown must wait for it.
KillMode=control-group
${SYSTEMD_STOP_TIMEOUT}

[Install]
WantedBy=default.target
`,
    install: [
      systemctl("daemon-reload"),
      systemctl("enable", unit),
      // Also restarts a running service, because its program may have changed.
      systemctl("restart", unit),
    ],
    // A shell that was opened by cron or `sudo` has no session, so `loginctl` can't know the user
    // there.
    always: ["loginctl", "--no-ask-password", "enable-linger", userName()],
    uninstall: [systemctl("disable", "--now", unit)],
    stop: [systemctl("stop", unit)],
    log: `journalctl --user --unit ${unit} --lines 20`,
    status: systemctl("is-active", "--quiet", unit),
  }
}

/**
 * Quotes one word for a unit file (systemd.service(5)), so that systemd expands nothing in it.
 * systemd replaces variables only in a command's arguments, and not in the path of its program, so
 * `$` is only escaped there.
 */
function systemdWord(word: string, isArgument: boolean): string {
  const escaped = word
    .replaceAll(/["\\]/g, String.raw`\$&`)
    .replaceAll("%", "%%")
    .replaceAll("\n", String.raw`\n`)
    .replaceAll("\r", String.raw`\r`)
  return `"${isArgument ? escaped.replaceAll("$", "$$$$") : escaped}"`
}

function fromSystemdWord(word: string, isArgument: boolean): string {
  const controls: Readonly<Record<string, string>> = { "\\n": "\n", "\\r": "\r" }
  const escapes = isArgument ? /\\.|%%|\$\$/g : /\\.|%%/g
  return word.replaceAll(escapes, (pair) => controls[pair] ?? pair.slice(1))
}

function launchAgent(name: string, words: readonly string[]): Service {
  const label = `${LAUNCH_AGENT_PREFIX}${name}`
  const domain = `gui/${process.getuid?.()}`
  const path = join(homedir(), "Library", "LaunchAgents", `${label}.plist`)
  const strings = words.map((word) => `    <string>${xmlText(word)}</string>`).join("\n")
  const environment = serviceVariables()
    .map(([key, value]) => `    <key>${key}</key>\n    <string>${xmlText(value)}</string>\n`)
    .join("")
  return {
    name,
    path,
    newestSetting: LAUNCHD_STOP_TIMEOUT,
    copies: join(homedir(), "Library", "Application Support", `${name}-service`),
    text: `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key>
  <string>${label}</string>
  <key>ProgramArguments</key>
  <array>
${strings}
  </array>
  <key>EnvironmentVariables</key>
  <dict>
${environment}  </dict>
  <key>RunAtLoad</key>
  <true/>
  <key>KeepAlive</key>
  <dict>
    <key>SuccessfulExit</key>
    <false/>
  </dict>
  ${LAUNCHD_STOP_TIMEOUT}
  <key>AbandonProcessGroup</key>
  <true/>
</dict>
</plist>
`,
    install: [["launchctl", "bootstrap", domain, path]],
    uninstall: [["launchctl", "bootout", `${domain}/${label}`]],
    stop: [["launchctl", "bootout", `${domain}/${label}`]],
    // `launchctl list` also lists agents that have ended.
    status: ["/bin/sh", "-c", `launchctl list "$0" | grep -q '"PID"'`, label],
  }
}

/**
 * The task runs `conhost --headless`, so that no window opens. That has two consequences.
 * `schtasks /End` ends only `conhost` (syncthing/docs#582), so `system.ts` also removes the stop
 * file of `run --task`. And `conhost` always exits with 0 (microsoft/terminal#17178), so
 * `RestartOnFailure` never applies: a trigger starts the task every minute unless it is running.
 */
function windowsTask(name: string, words: readonly string[]): Service {
  const path = join(homedir(), "AppData", "Local", `${name}-task.xml`)
  const schtasks = systemTool("schtasks")
  const { USERDOMAIN: domain = ".", USERNAME: account = "" } = process.env
  // Over SSH the domain is `WORKGROUP`, in which the Task Scheduler finds no user.
  const user = tryOrNull(ownSid) ?? `${domain}\\${account}`
  const args = words.map((word) => `"${word.replaceAll('"', String.raw`\"`)}"`).join(" ")
  return {
    name,
    path,
    newestSetting: TASK_PRIORITY,
    copies: join(homedir(), "AppData", "Local", `${name}-service`),
    // Needs a byte order mark. Otherwise Windows reads the file in the machine's old code page, and
    // doesn't find paths with accents.
    encoding: "utf16le",
    text: `\uFEFF<?xml version="1.0" encoding="UTF-16"?>
<Task version="1.2" xmlns="http://schemas.microsoft.com/windows/2004/02/mit/task">
  <Triggers>
    <LogonTrigger>
      <UserId>${xmlText(user)}</UserId>
    </LogonTrigger>
    <TimeTrigger>
      <Repetition>
        <Interval>PT1M</Interval>
      </Repetition>
      <StartBoundary>2020-01-01T00:00:00</StartBoundary>
    </TimeTrigger>
  </Triggers>
  <Settings>
    <DisallowStartIfOnBatteries>false</DisallowStartIfOnBatteries>
    <StopIfGoingOnBatteries>false</StopIfGoingOnBatteries>
    <ExecutionTimeLimit>PT0S</ExecutionTimeLimit>
    <MultipleInstancesPolicy>IgnoreNew</MultipleInstancesPolicy>
    ${TASK_PRIORITY}
  </Settings>
  <Actions>
    <Exec>
      <Command>${xmlText(systemTool("conhost"))}</Command>
      <Arguments>--headless ${xmlText(args)}</Arguments>
    </Exec>
  </Actions>
</Task>
`,
    install: [
      [schtasks, "/Create", "/F", "/TN", name, "/XML", path],
      [schtasks, "/Run", "/TN", name],
    ],
    uninstall: [
      [schtasks, "/End", "/TN", name],
      [schtasks, "/Delete", "/F", "/TN", name],
    ],
    stop: [
      [schtasks, "/Change", "/TN", name, "/DISABLE"],
      [schtasks, "/End", "/TN", name],
    ],
    // `schtasks /Query` answers in the system's language, so it can't be parsed.
    status: [
      systemTool("WindowsPowerShell\\v1.0\\powershell"),
      "-NoProfile",
      "-NonInteractive",
      "-Command",
      `exit [int]((Get-ScheduledTask -TaskName '${name}').State -ne 'Running')`,
    ],
  }
}

/** Returns what is between each pair of double quotes. Escapes stay as they are. */
function quotedWords(line = ""): readonly string[] {
  return [...line.matchAll(/"((?:\\.|[^"\\])*)"/g)].map(([, word = ""]) => word)
}

function fromXmlText(text: string): string {
  return text.replaceAll("&lt;", "<").replaceAll("&gt;", ">").replaceAll("&amp;", "&")
}

function xmlText(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;")
}
