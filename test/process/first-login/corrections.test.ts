// @module-tag full

// What `up` and `login` do with each option and each answer after a first login has failed.

import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { createServer } from "node:http"
import { join } from "node:path"

import { describe, expect, onTestFinished, test, vi } from "vitest"

import { readSettings } from "../../../src/admin/settings.ts"
import { open } from "../../session/profiles.ts"
import { CLIENT_ID, registeredServer, SECRET } from "./registered-server.ts"
import { browser, Computer } from "./user.ts"

const CONFIDENTIAL = {
  client: { client_secret: SECRET, token_endpoint_auth_method: "client_secret_basic" },
} as const

const client = (issuer: string, id = CLIENT_ID) => ["--issuer", issuer, "--client-id", id]
const saved = async ({ profile }: Computer) => (await readSettings(profile))?.provider

describe.runIf(process.platform === "linux")("before the first login", () => {
  test("one option of `up` keeps the other saved values", async () => {
    const { issuer } = await registeredServer(CONFIDENTIAL)
    const desk = new Computer()
    const more = ["--revocation-endpoint", `${issuer}/revoke`, "--replay-policy", "grace:30:same"]
    await desk.run(["init", ...client(issuer), "--scope", "openid", ...more])

    await desk.run(["up", "--client-secret-file", desk.secretFile(SECRET)])
    const ended = await desk.run(["up", "--scope", "openid offline_access"])

    expect(ended.code).toBe(0)
    expect(await saved(desk)).toMatchObject({
      clientSecret: SECRET,
      endpoints: { revocation: `${issuer}/revoke` },
      settings: { clientId: CLIENT_ID, replayPolicy: { type: "grace" } },
    })
  })

  test("`up --scope` counts although `set scope` has replaced that very scope", async () => {
    const { issuer } = await registeredServer({})
    const desk = new Computer()
    await desk.run(["init", ...client(issuer), "--scope", "openid offline_access"])
    await desk.run(["set", "scope", "openid"])

    expect(await desk.run(["up", "--scope", "openid offline_access"])).toMatchObject({ code: 0 })
  })

  test.for(["as an option", "at a terminal"])(
    "another issuer, given %s, gets no saved secret or endpoint",
    async (how) => {
      const [wrong, right] = [await registeredServer({}), await registeredServer({})]
      const desk = new Computer()
      const secret = ["--client-secret-file", desk.secretFile(SECRET)]
      const endpoint = ["--revocation-endpoint", `${wrong.issuer}/revoke`]
      await desk.run(["init", ...client(`${wrong.issuer}/typo`), ...secret, ...endpoint])

      const ended = await (how === "as an option"
        ? desk.run(["up", "--issuer", right.issuer])
        : desk.run(["up"], (question) => (question.includes("address") ? right.issuer : "")))

      expect(ended).toMatchObject({ code: 0, stderr: expect.stringContaining("old issuer") })
      expect(await saved(desk)).toMatchObject({ clientSecret: null })
      expect(await saved(desk)).not.toHaveProperty("endpoints")
      expect(right.posts.map(({ headers }) => headers.authorization)).toEqual([undefined])
    },
  )

  test.for([
    ["an endpoint", (issuer: string) => ["--issuer", issuer, "--revocation-endpoint", issuer]],
    [
      "no issuer",
      (issuer: string) => [
        "--token-endpoint",
        `${issuer}/token`,
        "--device-endpoint",
        `${issuer}/device/auth`,
      ],
    ],
  ] as const)("`up` asks before each repeated login of a profile with %s", async ([, server]) => {
    const as = await registeredServer({})
    const desk = new Computer(true)
    await desk.run(["init", ...server(as.issuer), "--client-id", "typo"])
    const requestsAtQuestion: number[] = []

    await desk.run(["up"], (question) => {
      if (question.includes("Its client secret")) return ""
      if (requestsAtQuestion.push(as.posts.length) === 3) process.emit("SIGINT", "SIGINT")
      return "typo"
    })

    expect(requestsAtQuestion).toEqual([1, 2, 3])
  })

  test.for(["--scope", "--client-secret-file"])(
    "`up %s` counts while a program has the profile open",
    async (option) => {
      const { issuer } = await registeredServer(option === "--scope" ? {} : CONFIDENTIAL)
      const desk = new Computer()
      const isScope = option === "--scope"
      await desk.run(["init", ...client(issuer), ...(isScope ? ["--scope", "openid"] : [])])
      await open({ profile: desk.profile })

      const value = isScope ? "openid offline_access" : desk.secretFile(SECRET)

      expect(await desk.run(["up", option, value])).toMatchObject({ code: 0 })
    },
  )

  test("`up` doesn't set an application's profile up again with its earlier provider", async () => {
    const [earlier, current] = [await registeredServer({}), await registeredServer({})]
    const desk = new Computer()
    const replaces = { issuer: earlier.issuer, clientId: CLIENT_ID }
    for (const provider of [replaces, { issuer: current.issuer, clientId: CLIENT_ID, replaces }])
      await (await open({ profile: desk.profile, provider })).close()

    const ended = await desk.run(["up", "--client-secret-file", desk.secretFile(SECRET)])

    expect(ended).toMatchObject({ code: 0, stderr: expect.stringContaining("isn't used") })
    expect([earlier.posts.length, current.posts.length]).toEqual([0, 1])
  })

  test("`up` offers the browser once, and keeps it after the secret was entered", async () => {
    const { issuer } = await registeredServer(CONFIDENTIAL)
    const desk = new Computer(true)

    const { code } = await desk.run(["up", ...client(issuer)], (question) =>
      question.includes("Its client secret") ? SECRET : "",
    )

    expect(code).toBe(0)
    expect(desk.questions.map((question) => question.split("\n").at(-1))).toEqual([
      expect.stringContaining("with a browser instead"),
      expect.stringContaining("The client ID"),
      expect.stringContaining("Its client secret"),
    ])
  })

  test("`up` reads a secret's file once, so it may be a pipe", async () => {
    const { issuer } = await registeredServer(CONFIDENTIAL)
    const desk = new Computer()
    const file = desk.secretFile(SECRET)
    await desk.run(["init", ...client(issuer), "--client-secret-file", file])
    const pipe = join(desk.folder, "pipe")
    execFileSync("mkfifo", ["-m", "600", pipe])
    // After the secret, a second reader would find the pipe empty.
    const writer = spawn("sh", ["-c", 'cat "$0" > "$1"; sleep 5; : > "$1"', file, pipe])
    onTestFinished(() => void writer.kill())

    expect(await desk.run(["up", "--client-secret-file", pipe])).toMatchObject({ code: 0 })
  })

  test("`up --yes` asks nothing", async () => {
    const { issuer } = await registeredServer({})
    const desk = new Computer(true)

    const ended = await desk.run(["up", "--yes", ...client(issuer, "typo")], () => "")

    expect([ended.code, desk.questions]).toEqual([6, []])
  })

  test("a space is no ticket, and `up` doesn't ask for what its options say", async () => {
    const desk = new Computer()
    // The client ID is too long, so nothing is sent to the service.
    const answers = [" ", "google", "x".repeat(5_000)]
    const options = ["--scope", "notes", "--client-secret-file", desk.secretFile(SECRET)]

    const ended = await desk.run(["up", ...options], () => answers.shift() ?? "")

    expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining("--client-id") })
    expect(desk.questions).toHaveLength(3)
  })

  async function occupyPort() {
    const other = createServer()
    // The login of another test file may have the port for a moment.
    await vi.waitFor(() => once(other.listen(8400, "127.0.0.1"), "listening"))
    onTestFinished(() => void other.close())
  }

  test("once the redirect has arrived, a busy port 8400 isn't a cause", async () => {
    const { issuer } = await registeredServer(CONFIDENTIAL)
    await occupyPort()

    const { stderr } = await new Computer().run(["up", ...client(issuer)])

    expect(stderr).toMatch(/^quorate: port 8400 is in use[^]*invalid_client/)
    expect(stderr).not.toContain("hint: port 8400")
  })

  test("if port 8400 is in use, each hint of a login advises freeing it", async () => {
    const { issuer } = await registeredServer({
      client: { application_type: "web" },
    })
    await occupyPort()

    // The note that follows after 30 s comes at once.
    const later = globalThis.setTimeout
    const sooner = (run: () => void, ms?: number, ...rest: []) => {
      if (ms !== 30_000 || !String(run).includes("note(")) return later(run, ms, ...rest)
      run()
      return later(() => {})
    }
    const spy = vi.spyOn(globalThis, "setTimeout").mockImplementation(sooner as typeof later)
    onTestFinished(() => spy.mockRestore())

    const { stderr } = await new Computer().run(["up", ...client(issuer)])

    expect(stderr).toMatch(/^quorate: port 8400 is in use/)
    for (const start of ["quorate", "hint"])
      expect(stderr).toMatch(new RegExp(`\n${start}: port 8400 is in use.*1:8400/callback\\. `))
    expect(stderr).not.toContain("any port")
  })
})

describe.runIf(process.platform === "linux")("after the first login", () => {
  test("`up` replaces a secret, and says why it uses no other option", async () => {
    const as = await registeredServer(CONFIDENTIAL)
    const desk = new Computer()
    await desk.run(["up", ...client(as.issuer), "--client-secret-file", desk.secretFile(SECRET)])
    await desk.run(["set", "scope", "openid offline_access notes"])
    as.change({ client: { ...CONFIDENTIAL.client, client_secret: "the-next-secret" } })

    const secret = ["--client-secret-file", desk.secretFile("the-next-secret")]
    const { code, stderr } = await desk.run([
      "up",
      ...secret,
      "--scope",
      "openid",
      "--key",
      "keychain",
    ])

    expect(code).toBe(0)
    expect(stderr).toMatch(/quorate set scope[^]*--key is only for a new profile/)
    expect(await desk.run(["token", "--force"])).toMatchObject({ code: 0 })
    expect((await saved(desk))?.changed?.scope).toBe("openid offline_access notes")
  })

  test("`up` gives a public client no secret, and still succeeds", async () => {
    const { issuer } = await registeredServer({})
    const desk = new Computer()
    await desk.run(["up", ...client(issuer)])

    const ended = await desk.run(["up", "--client-secret-file", desk.secretFile(SECRET)])

    expect(ended).toMatchObject({ code: 0, stderr: expect.stringContaining("isn't used") })
    expect(await desk.run(["token", "--force"])).toMatchObject({ code: 0 })
  })

  test("no hint advises a correction that only works before the first login", async () => {
    const as = await registeredServer({})
    const desk = new Computer()
    await desk.run(["up", ...client(as.issuer)])
    as.change({ instead: () => [401, { error: "invalid_client" }] })

    const { stderr } = await desk.run(["login"])
    const lone = await desk.run(["up", "--client-id", "other"])

    expect(stderr).toContain("correct it with a new profile: `quorate up --account NAME`")
    expect(lone).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("before its first login"),
    })
  })

  test("a hint names `set scope`, because `up --scope` would change nothing", async () => {
    const { issuer } = await registeredServer({})
    const desk = new Computer()
    await desk.run(["up", ...client(issuer)])
    await desk.run(["set", "scope", "openid"])

    expect((await desk.run(["login"])).stderr).toContain("`quorate set scope SCOPES`")
  })
})

describe.runIf(process.platform === "linux")("after a refused device flow", () => {
  async function refused(setup = {}, overSsh = true) {
    const as = await registeredServer(setup)
    const desk = new Computer(overSsh)
    await desk.run(["init", ...client(as.issuer)])
    return desk
  }

  test("`login` offers the browser over SSH, and asks for the address on which it ends", async () => {
    const desk = await refused()

    const ended = await desk.run(["login"], () => "")

    expect(desk.questions).toEqual([
      expect.stringMatching(/hint: The server says[^]*browser instead\?/),
    ])
    expect(ended).toMatchObject({ code: 0, stderr: expect.stringContaining("paste it here") })
  })

  test("a second failure names both flows, and nothing is offered again", async () => {
    const desk = await refused({ client: { grant_types: ["authorization_code"] } })

    const { code, stderr } = await desk.run(["login"], () => "")

    expect([code, desk.questions.length]).toEqual([6, 1])
    expect(stderr).toMatch(/With a code: .*device flow.*\nIn the browser: .*token response/)
  })

  test("a user who wants no browser gets the refusal's exit code", async () => {
    expect(await (await refused()).run(["login"], () => "n")).toMatchObject({ code: 6 })
  })

  test.for([["--device"], ["--json"]])("`login %s` is offered nothing", async (option) => {
    const desk = await refused()

    const { code } = await desk.run(["login", ...option], () => "")

    expect([code, desk.questions]).toEqual([6, []])
  })
})

describe.runIf(process.platform === "linux")("the second computer", () => {
  test("gets a token after a typo in the repository and one in the ticket", async () => {
    const { issuer } = await registeredServer({})
    const opens = browser()
    const [desk, laptop] = [new Computer(false, opens), new Computer(false, opens)]
    const repository = join(desk.folder, "quorate.git")
    execFileSync("git", ["init", "--quiet", "--bare", repository])
    for (const one of [desk, laptop]) one.install("git")
    const listen = ["--listen", "127.0.0.1:0"]
    await desk.run(["up", ...client(issuer), ...listen])

    const noRepository = await desk.run(["witness", `file://${repository}x`])
    const witness = await desk.run(["witness", `file://${repository}`])
    const ticket = (await desk.run(["invite"])).stdout.trim()
    const cutOff = await laptop.run(["up", ticket.slice(0, -9), ...listen])
    const answers = [`${ticket.slice(0, 40)}${ticket.slice(41)}`]
    const mistyped = await laptop.run(["up", ...listen], () => answers.shift() ?? "")
    const joined = await laptop.run([
      "up",
      ticket,
      "--name",
      "laptop",
      "--scope",
      "notes",
      ...listen,
    ])

    expect(noRepository.stderr).toMatch(/\nhint: .*URL/)
    expect(witness.code).toBe(0)
    for (const { stderr } of [cutOff, mistyped]) expect(stderr).toMatch(/ticket[^]*\nhint: /)
    expect(joined).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("yours aren't used"),
    })
    expect(await laptop.run(["token", "--force"])).toMatchObject({ code: 0 })
  })
})
