import { spawnSync } from "node:child_process"
import { join } from "node:path"

import { expect, test } from "vitest"

import { lab } from "./quorate.ts"

test("a wrong command line exits with 2, names the mistake, and prints nothing on stdout", async () => {
  const one = await lab()
  const wrong: readonly (readonly [args: readonly string[], said: RegExp])[] = [
    [["--profile", "p"], /a command is missing/],
    [["tokn"], /unknown command 'tokn'\nhint: did you mean token\?/],
    [["token", "--mint-ttl", "3"], /--mint-ttl.*\nhint: did you mean --min-ttl\?/],
    [["token", "--min-ttl", "soon"], /--min-ttl.*a duration such as 90s/],
    [["token", "--timeout", "-1"], /--timeout.*a duration such as 90s/],
    [["token", "--timeout"], /--timeout/],
    [["token", "--rejected", "sha256:12"], /--rejected/],
    [["token", "--rejected", ""], /--rejected/],
    [["token", "--force", "--cached-only"], /--force/],
    [["token", "extra"], /takes no argument/],
    [["init", "--client-id", "app"], /--issuer or --token-endpoint is required/],
    [["init", "--issuer", "https://x.example"], /--client-id is missing/],
    [["login", "--browser", "--device"], /--browser and --device cannot be combined/],
    [["login", "--device", "--import", "x"], /--device and --import cannot be combined/],
    [["status", "--profile", ""], /--profile/],
    [["completion"], /SHELL is missing/],
    [["completion", "tcsh"], /SHELL is invalid: allowed choices are bash, zsh, fish/],
    [["remove"], /DEVICE is missing/],
    [["remove", "a", "b"], /takes one argument/],
    [["remove", "nobody"], /no device matches "nobody"\nhint: this device is the only one/],
  ]
  await one.setUp()

  for (const [args, said] of wrong) {
    const { code, stderr, stdout } = await one.run(...args)
    expect({ args, code, stdout }).toEqual({ args, code: 2, stdout: "" })
    expect(stderr).toMatch(said)
  }
  expect(await one.json("tokn")).toMatchObject({ code: 2, value: { error: { code: "USAGE" } } })
})

test("`login --import` of an invalid token response exits with 2 and says why", async () => {
  const one = await lab()
  await one.setUp()
  const wrong: readonly (readonly [text: string, said: RegExp])[] = [
    ["", /it is empty/],
    ['{"access_token":"a"}', /refresh_token is missing/],
    ['{"refresh_token":"r","client_id":"another"}', /belong to the client "another"/],
    ['{"tokens":{"refresh_token":"r"}}', /login of another tool[^]*hint: .*follow/],
  ]
  for (const [text, said] of wrong) {
    const { code, stderr } = await one.runWithInput(text, "login", "--import", "-")
    expect({ text, code }).toEqual({ text, code: 2 })
    expect(stderr).toMatch(said)
  }
  const missing = await one.run("login", "--import", "nowhere.json")
  expect(missing.code).toBe(2)
  expect(missing.stderr).toContain("ENOENT")

  const assumed = await one.runWithInput(
    '{"access_token":"a","refresh_token":"r"}',
    "login",
    "--import",
    "-",
    "--json",
  )
  expect(assumed.code).toBe(0)
  expect(assumed.stderr).toContain("assumed 3600 s")
})

test("the help of every command has an example", async () => {
  const one = await lab()
  const all = await one.run("help", "all")
  expect(all).toMatchObject({ code: 0, stderr: "" })

  const daily = ["init", "login", "token", "run", "status", "devices", "logout"]
  const names = [...daily, "takeover", "remove", "doctor", "completion"]
  for (const name of names) {
    expect(all.stdout).toMatch(new RegExp(`^ {2}${name} `, "m"))
    const { code, stdout } = await one.run(name, "--help")
    expect({ name, code }).toEqual({ name, code: 0 })
    expect(stdout).toContain(`Usage: quorate ${name}`)
    expect(stdout).toContain("Example:\n")
  }
  expect((await one.run("login", "--help")).stdout).toMatch(/--browser[^]*--device[^]*--import/)
  expect((await one.run("--version")).stdout).toMatch(/^\d+\.\d+\.\d+\n$/)
  expect((await one.json("--version")).value).toHaveProperty("version")
})

test("`quorate --help` fits on a screen and names every command", async () => {
  const one = await lab()
  const { code, stdout } = await one.run("--help")
  const all = await one.run("help", "all")

  const names = all.stdout.match(/(?<=^ {2})[a-z]+(?= {2})/gm) ?? []
  expect(code).toBe(0)
  expect(await one.run()).toMatchObject({ stdout })
  expect(stdout.split("\n").length).toBeLessThanOrEqual(25)
  expect(names.length).toBeGreaterThan(25)
  for (const name of names) expect(stdout).toMatch(new RegExp(`\\b${name}\\b`))
})

test("`quorate help` suggests the command that was probably meant", async () => {
  const one = await lab()

  const typo = await one.run("help", "tokn")

  expect(typo).toMatchObject({ code: 2, stderr: expect.stringContaining("did you mean token?") })
})

test("`-h` and `help --json` describe the same, and help for an unknown command is an error", async () => {
  const one = await lab()

  const short = await one.run("token", "-h")
  const json = await one.json("help", "token")
  const nonsense = await one.run("help", "nonsense")
  const nobody = await one.run("init", "--issuer", one.server.issuer, "--client-id", "")

  expect(short).toMatchObject({ code: 0, stdout: expect.stringContaining("Example:\n") })
  expect(json).toMatchObject({ code: 0, value: { text: short.stdout.trimEnd() } })
  expect(nonsense.code).toBe(2)
  expect(nonsense.stderr).toContain("unknown command 'nonsense'")
  expect(nobody.code).toBe(2)
  expect(nobody.stderr).toContain("--client-id is missing")
})

test.runIf(process.platform === "linux")(
  "`quorate` reports that the disk is full when it cannot write its response",
  async () => {
    const one = await lab()

    const { status, stderr } = shell('"$1" --version >/dev/full', one.profile)

    expect({ status, stderr }).toEqual({
      status: 1,
      stderr: "quorate: the output could not be written (ENOSPC)\n",
    })
  },
)

/** The status and errors of a shell that runs `script`, with the command as `$1`. */
function shell(script: string, profile: string): { status: number | null; stderr: string } {
  const bin = join(import.meta.dirname, "../../../node_modules/.bin/quorate")
  return spawnSync("sh", ["-c", script, "sh", bin], {
    encoding: "utf8",
    env: { ...process.env, QUORATE_PROFILE: profile },
  })
}

test("`quorate` exits with 0 if the reader of its output has gone", async () => {
  const one = await lab()
  await one.loggedIn()

  const { stderr } = shell('{ "$1" status; echo "code $?" >&2; } | true', one.profile)

  expect(stderr).toBe("code 0\n")
})

test.runIf(process.platform === "linux")(
  "`quorate token` exits with 1 when the token cannot be written",
  async () => {
    const one = await lab()
    await one.loggedIn()

    expect(shell('"$1" token >/dev/full', one.profile).status).toBe(1)
  },
)

test("a command that has ended doesn't go on, whatever was not closed", async () => {
  const one = await lab()
  one.environment = { NODE_OPTIONS: "--import=data:text/javascript,setInterval(()=>{},1e9)" }

  expect(await one.start("tokn").ended).toMatchObject({ code: 2 })
})
