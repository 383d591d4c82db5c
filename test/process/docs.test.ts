// @module-tag full

/**
 * Runs the examples of the manual. Those for a shell run in a shell (`docs.sh`), with this test's
 * server. The first program runs as it is printed. npm and npx are the real ones, with a
 * registry that does not have `quorate`.
 */

import { execFile, execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import { promisify } from "node:util"

import { beforeAll, expect, onTestFinished, test } from "vitest"

import { programOf } from "../../cluster/programs.ts"
import { isThere } from "../external/programs.ts"
import { type Block, blocks, PAGES, ROOT } from "../helpers/docs.ts"
import { redisServer } from "../../cluster/stores/redis-server.ts"
import { selfSigned } from "../../packages/gateway/test/certificate.ts"
import { directory } from "../session/profiles.ts"
import { type Lab, lab } from "./cli/quorate.ts"
import { freePort } from "../../cluster/free-port.ts"
import { type LoopbackRegistry, loopbackRegistry } from "./loopback-registry.ts"
import { packed } from "./packed.ts"
import { removeFolder } from "../helpers/folders.ts"

const NAMES = ["docker", "kubectl", "node", "npm", "npx", "quorate"]

/** Replaces the places in the manual by those of this test. */
function withTestPlaces(text: string, one: Lab, port: number, store: string): string {
  const places = {
    "redis://db.internal:6379": store,
    "QUORATE_KEY=...": `QUORATE_KEY=${Buffer.alloc(32, 7).toString("base64")}`,
    "https://login.example.com --client-id billing": `${one.server.issuer} --client-id ${one.server.clientId}`,
    "https://login.example.com": one.server.issuer,
    "https://api.example.com/me": one.server.userinfoEndpoint,
    "https://api.example.com": one.server.issuer,
    "--client-id my-cli": `--client-id ${one.server.clientId}`,
    "--client-id my-tool": `--client-id ${one.server.clientId}`,
    "../quorate/quorate-": "./quorate-",
    "/path/of/quorate-": "./quorate-",
    '"my-app"': `"${one.server.clientId}"`,
    "/path/of/my-app/login": one.profile,
    "/ip4/0.0.0.0/tcp/4001": "/ip4/127.0.0.1/tcp/0",
    "0.0.0.0:7867": "127.0.0.1:0",
    "127.0.0.1:7867": `127.0.0.1:${port}`,
    " /quorate/": " $HOME/quorate-gateway/",
    "(cat /quorate/": "(cat $HOME/quorate-gateway/",
  }
  return Object.entries(places).reduce((so, [theirs, ours]) => so.replaceAll(theirs, ours), text)
}

/**
 * These commands need the built packages of the executable or a second machine. They are tested in
 * `executable.test.ts` and `test/external/ssh.test.ts`.
 */
const ELSEWHERE = /\.tar\.gz|invite --ssh/
const examplesOf = (path: string): readonly Block[] =>
  blocks("sh", [path]).filter(({ text }) => !ELSEWHERE.test(text))
const PAGES_WITH_COMMANDS = PAGES.filter((path) => examplesOf(path).length > 0)

/** Ends an example that hangs. One that installs the package can take minutes on a busy machine. */
const EXAMPLE_MS = 240_000

/** The run's caches of compiled code. Without them each command would compile itself again. */
const CACHES = {
  NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"],
  XDG_CACHE_HOME: process.env["XDG_CACHE_HOME"],
}

let packages = ""
let registry: LoopbackRegistry

beforeAll(async () => {
  packages = mkdtempSync(join(tmpdir(), "quorate-docs-"))
  packed(packages)
  registry = await loopbackRegistry()
  return () => {
    registry.close()
    return removeFolder(packages)
  }
})

test.for(PAGES_WITH_COMMANDS)("the commands in %s work as described", async (path, { skip }) => {
  const examples = examplesOf(path)
  const isStored = examples.some(({ text }) => text.includes("redis://"))
  skip(isStored && !isThere("redis-server"), "needs the Debian package redis-server")
  const store = isStored ? await redisServer() : null
  onTestFinished(() => store?.remove())
  const one = await lab()
  const port = await freePort()
  const [home, bin] = [join(one.directory, "home"), join(one.directory, "bin")]
  for (const directory of [home, bin]) mkdirSync(directory, { mode: 0o700 })
  for (const name of NAMES) symlinkSync(join(import.meta.dirname, "docs.sh"), join(bin, name))
  mkdirSync(join(one.directory, ".ci"))
  symlinkSync(join(import.meta.dirname, "docs.sh"), join(one.directory, ".ci/run"))
  // A user would start the gateway some time before the next command. So curl repeats its first
  // requests.
  const patient = "retry = 20\nretry-delay = 1\nretry-connrefused\nfail\nsilent\nshow-error\n"
  writeFileSync(join(home, ".curlrc"), patient)
  const { cert, key } = selfSigned()
  one.file("gateway.pem", cert)
  one.file("gateway.key", key)
  one.file("response.json", JSON.stringify(await one.server.mint()))
  one.file("second-response.json", JSON.stringify(await one.server.mint()))
  const person = join(import.meta.dirname, "cli/browser.ts")
  one.file("browser", `#!/bin/sh\nexec '${process.execPath}' '${person}' "$1"\n`, 0o700)
  if (!examples.some(({ text }) => /quorate init (?!--account)/.test(text))) await one.loggedIn()
  onTestFinished(() => endAll(one))
  const env = {
    ...CACHES,
    PATH: [bin, process.env["PATH"]].join(delimiter),
    HOME: home,
    WORLD: one.directory,
    ROOT,
    PORT: String(port),
    NODE: process.execPath,
    ENTRY: programOf("packages/cli/src/entry.ts"),
    QUORATE_PROFILE: one.profile,
    PACKAGES: packages,
    GENUINE_PATH: process.env["PATH"],
    npm_config_registry: registry.url,
    npm_config_prefix: join(one.directory, "global"),
    npm_config_cache: join(one.directory, "npm-cache"),
    npm_config_audit: "false",
    npm_config_fund: "false",
    npm_config_update_notifier: "false",
  }

  for (const { at, text } of examples) {
    const isFile = text.startsWith("#!")
    const file = one.file("example", withTestPlaces(text, one, port, store?.url ?? ""))
    chmodSync(file, 0o700)
    // A credential helper is called by its program, not by the user.
    const [command, args] = isFile
      ? ["sh", ["-c", `echo registry.example | ${file} get`]]
      : ["bash", ["-euo", "pipefail", file]]
    const ran = await promisify(execFile)(command as string, args as string[], {
      cwd: one.directory,
      env,
      timeout: EXAMPLE_MS,
    }).catch((error: unknown) => error as { stdout: string; stderr: string; code: number })

    const failed = "code" in ran ? `ended with ${ran.code}: ${ran.stdout}${ran.stderr}` : ""
    expect(failed, at).toBe("")
  }
  expect(one.server.counters()).toMatchObject({ tokensSentTwice: 0 })
  // Nobody has published a package with this name. Whoever did so could run code on the reader's
  // machine, next to the reader's keys.
  expect([...registry.asked]).not.toContain("quorate")
})

/** Ends the programs that the examples have left running. */
function endAll(one: Lab): void {
  let pids = ""
  try {
    pids = readFileSync(join(one.directory, "pids"), "utf8")
  } catch {
    // There are no such programs.
  }
  for (const pid of pids.split("\n").filter((line) => line !== "")) {
    try {
      process.kill(Number(pid), "SIGKILL")
    } catch {
      // The program has ended already.
    }
  }
}

test("the manual shows what `doctor` and `up` print", async () => {
  const one = await lab()
  // The process that `up` leaves running is not a child of this one.
  one.hasOwnProcesses = true
  one.environment = { PATH: one.directory }
  await one.loggedInWith("--scope", "openid", "--listen", "127.0.0.1:0")
  onTestFinished(async () => {
    await one.run("down")
  })
  const outputs = {
    doctor: await one.run("doctor"),
    up: await one.run("up"),
  }

  const shown = blocks("text").flatMap(({ at, text }) => {
    const [, command, output = ""] = /^\$ quorate (doctor|up)\n([^]*)$/.exec(text) ?? []
    const real = outputs[command as keyof typeof outputs]?.stdout.replaceAll("laptop", "device")
    const lines = output.split("\n").filter((line) => line !== "")
    return lines.map((line) => ({ at, line, isReal: real?.split("\n").includes(line) }))
  })
  expect(shown.filter(({ isReal }) => isReal !== true)).toEqual([])
  expect(shown.length).toBeGreaterThan(2)
})

test("the first program of the manual logs a user in at its server, and prints the API's response", async () => {
  const place = directory()
  const port = String(await freePort())
  const [program, server] = ["ts", "sh"].map((language) =>
    blocks(language, ["docs/guides/embedding.md"])
      .find(({ text }) => text.includes("8765"))
      ?.text.replaceAll("8765", port),
  )
  writeFileSync(join(place, "app.mjs"), program ?? "")
  symlinkSync(join(ROOT, "node_modules"), join(place, "node_modules"))
  const browser = join(place, "browser")
  const person = join(import.meta.dirname, "cli/browser.ts")
  writeFileSync(browser, `#!/bin/sh\nexec '${process.execPath}' '${person}' "$1"\n`, {
    mode: 0o700,
  })
  const env = {
    ...process.env,
    NODE_OPTIONS: "--conditions=quorate-source",
    HOME: place,
    DISPLAY: ":0",
    BROWSER: browser,
    // There is no keychain.
    DBUS_SESSION_BUS_ADDRESS: "",
    SSH_CONNECTION: "",
    SSH_TTY: "",
  }
  const [, script = ""] = /node --eval '([^']+)'/.exec(server ?? "") ?? []
  const running = spawn(process.execPath, ["--eval", script], { cwd: place, env })
  onTestFinished(() => void running.kill())
  const [line] = await once(running.stdout, "data")
  expect(String(line)).toContain(`http://127.0.0.1:${port}\n`)

  const run = promisify(execFile)
  const first = await run(process.execPath, ["app.mjs"], { cwd: place, env, timeout: EXAMPLE_MS })
  const second = await run(process.execPath, ["app.mjs"], { cwd: place, env, timeout: EXAMPLE_MS })

  const answers = /The API says 200 \{"sub":"ada"\}\n$/
  expect(first.stdout).toMatch(/http:\/\/127\.0\.0\.1:\d+\//)
  expect(first.stdout).toMatch(answers)
  expect(second.stdout).toMatch(new RegExp(`^${answers.source}`))
  expect(first.stderr).toMatch(/^(.*\[QUORATE_KEY_IN_FILE\].*\n\(Use .*\n)?$/)
  expect(second.stderr).toBe("")
})

test("the quickstart forms a cluster of three, which refreshes after one member is killed", async () => {
  const home = directory()
  const page = blocks("bash", ["docs/getting-started/quickstart.md"])
    .map(({ text }) => text)
    .join("")
    .replaceAll("8765", String(await freePort()))
  // A reader looks at the output before going on. The script waits for the same states instead.
  const until = (name: string, command: string, json: string): string =>
    `until quorate --profile "$demo/${name}" ${command} --json | grep -F '${json}' >/dev/null
    do sleep 1; done\n`
  const voting = ["b", "w"].map((name) => until(name, "status", '"irreplaceable":[]')).join("")
  const kill = 'kill -9 "$first"'
  expect(page).toContain(kill)
  const script = page.replace(kill, voting + kill)
  const browser = join(home, "browser")
  const person = join(import.meta.dirname, "cli/browser.ts")
  writeFileSync(browser, `#!/bin/sh\nexec '${process.execPath}' '${person}' "$1"\n`, {
    mode: 0o700,
  })
  const env = { PATH: process.env["PATH"], HOME: home, TMPDIR: home, DISPLAY: ":0" }

  // The trap ends the members if a command fails before the page's own clean-up.
  const guarded = `trap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n${script}`
  const { stderr, stdout } = await promisify(execFile)("bash", ["-c", guarded], {
    cwd: ROOT,
    env: { ...env, ...CACHES, BROWSER: browser },
    timeout: 240_000,
  })

  const [first, second, refreshed] = stdout.trim().split("\n").slice(-3)
  expect([first, refreshed].join()).toMatch(/^[\w-]{20,},[\w-]{20,}$/)
  expect([second === first, refreshed === first]).toEqual([true, false])
  expect(stdout + stderr).not.toContain("standby login")
})

const TUTORIAL = "docs/getting-started/two-computers.md"

/** The commands in a page's transcripts, each with its device and the output that follows it. */
function transcriptOf(path: string) {
  return blocks("console", [path])
    .flatMap(({ text }) => text.split(/^(?=\w+\$ )/m))
    .map((step) => {
      const [line = "", ...shown] = step.trim().split("\n")
      const [device = "", command = ""] = line.replace(/ +#.*/, "").split("$ quorate ")
      return { device, command, shown }
    })
}

test("the tutorial leads two computers from the first login to uninstalling", async () => {
  const one = await lab({ secondLogin: "single-grant" })
  const [bin, storage] = [join(one.directory, "bin"), join(one.directory, "quorate.git")]
  execFileSync("git", ["init", "--quiet", "--bare", storage])
  // With only git in the PATH, `up` finds no service manager.
  mkdirSync(bin)
  const git = execFileSync("sh", ["-c", "command -v git"], { encoding: "utf8" })
  symlinkSync(git.trim(), join(bin, "git"))
  const person = join(import.meta.dirname, "cli/browser.ts")
  const browser = `#!/bin/sh\nexec '${process.execPath}' '${person}' "$1"\n`
  const desktop = { BROWSER: one.file("browser", browser, 0o700), DISPLAY: ":0" }
  one.environment = { ...desktop, PATH: bin, HOME: one.directory, SSH_CONNECTION: "", SSH_TTY: "" }
  // A ticket may not name a path.
  one.file(".gitconfig", `[url "${storage}"]\ninsteadOf = git@example.com:me/quorate.git\n`)
  one.hasOwnProcesses = true
  let ticket = ""
  const run = (device: string, ...args: string[]) =>
    one.runWithInput(ticket, ...args, "--profile", join(one.directory, device))
  for (const device of ["desk", "laptop"])
    onTestFinished(async () => {
      await run(device, "down")
    })
  const unwrapped = (text: string) => text.replaceAll(/\s+/g, " ")

  const steps = transcriptOf(TUTORIAL)
  for (const { device, command, shown } of steps) {
    const args = withTestPlaces(command, one, 0, "").split(" ")
    if (args[0] === "up" && !existsSync(join(one.directory, device))) {
      if (command === "up") args.push("--yes", "-")
      args.push("--name", device, "--listen", "127.0.0.1:0")
    }
    // A reader confirms this at the terminal.
    if (command === "reset") args.push("--yes")

    const { code, stderr, stdout } = await run(device, ...args)

    expect(code, `${device}$ quorate ${command}\n${stderr}`).toBe(0)
    // Tickets and tokens are shortened on the page.
    for (const line of shown)
      expect.soft(unwrapped(stdout + stderr)).toContain(unwrapped(line.replace(/\S{8}\.\.\.$/, "")))
    if (command === "invite") ticket = stdout
  }

  const commands = steps.map(({ command }) => command)
  expect(commands).toEqual(expect.arrayContaining(["token --force", "login", "logout", "reset"]))
  expect(["desk", "laptop"].filter((name) => existsSync(join(one.directory, name)))).toEqual([])
  expect(one.server.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
})

test("the README's commands are the first ones of the tutorial", () => {
  const [readme = [], tutorial = []] = ["README.md", TUTORIAL].map((path) =>
    transcriptOf(path).map(({ device, command }) => `${device}: ${command}`),
  )

  expect(readme).toEqual(tutorial.slice(0, Math.max(readme.length, 4)))
})
