import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { expect, onTestFinished, test } from "vitest"

import { lab } from "./quorate.ts"
import { createServer } from "../../helpers/tcp.ts"

test("`init` prints what it has created, and running it again changes nothing", async () => {
  const one = await lab()
  const settings = ["--issuer", one.server.issuer, "--client-id", "app", "--scope", "a b"]

  const first = await one.json("init", ...settings)
  const again = await one.json("init", ...settings)

  expect(first).toMatchObject({ code: 0, value: { created: true, profile: one.profile } })
  expect(first.value["member"]).toMatch(/^z6Mk/)
  expect(first.value["encryption_key"]).toMatch(/^[A-Za-z0-9_-]{43}$/)
  expect(first.value["cluster_id"]).toMatch(/^[0-9a-f]{32}$/)
  expect(first.value["listen"]).toEqual(["/ip4/0.0.0.0/tcp/0"])
  expect(again).toEqual({ code: 0, value: { ...first.value, created: false } })
})

test("`init` understands arguments whose dashes and quotation marks were changed by a shell or a chat", async () => {
  const one = await lab()
  const { issuer } = one.server
  const quoted = one.file("quoted", '"s3cr3t" \n\n')
  const plain = one.file("plain", "s3cr3t")

  const first = await one.json(
    "init",
    "\u2014issuer",
    `<${issuer}>`,
    "--client-id",
    "'app'",
    "--client-secret-file",
    quoted,
    "--listen",
    "localhost:4001",
  )
  const same = ["--issuer", issuer, "--client-id", "app", "--client-secret-file", plain]

  expect(first).toMatchObject({ code: 0, value: { listen: ["/ip4/127.0.0.1/tcp/4001"] } })
  expect(await one.run("init", ...same)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("nothing was changed"),
  })
})

test(
  "after a login `init` rejects a changed setting, and names the option",
  { tags: "long" },
  async () => {
    const one = await lab()
    const { issuer } = one.server
    const settings = ["init", "--issuer", issuer, "--client-id", "quorate-public"]
    await one.loggedInWith()
    const secret = one.file("secret", "s\n")

    const others: readonly (readonly [option: string, args: readonly string[]])[] = [
      ["--client-id", ["init", "--issuer", issuer, "--client-id", "other"]],
      ["--issuer", ["init", "--issuer", "https://other.example", "--client-id", "quorate-public"]],
      ["--token-endpoint", [...settings, "--token-endpoint", `${issuer}/token`]],
      ["--scope", [...settings, "--scope", "x"]],
      ["--replay-policy", [...settings, "--replay-policy", "reject"]],
      ["--client-secret-file", [...settings, "--client-secret-file", secret]],
      ["--listen", [...settings, "--listen", "/ip4/127.0.0.1/tcp/4001"]],
    ]
    for (const [option, args] of others) {
      const { code, stderr, stdout } = await one.run(...args)
      expect({ option, code, stdout }).toEqual({ option, code: 2, stdout: "" })
      expect(stderr).toContain(option)
    }
    expect(await one.run(...settings)).toMatchObject({ code: 0 })
  },
)

test("`init` names all wrong options at once, and creates nothing", async () => {
  const one = await lab()

  const ran = await one.json(
    "init",
    "--issuer",
    "http://x.example",
    "--client-id",
    "app",
    "--replay-policy",
    "perhaps",
    "--listen",
    "here",
  )

  expect(ran).toMatchObject({ code: 2, value: { error: { code: "INVALID_OPTIONS" } } })
  const { message } = ran.value["error"] as { readonly message: string }
  for (const option of ["--issuer", "--replay-policy", "--listen"]) {
    expect(message).toContain(option)
  }
  expect(existsSync(one.profile)).toBe(false)
})

test("`init` rejects a file with a client secret that others can read", async () => {
  const one = await lab()
  const open = one.file("secret", "S3CRET\n")
  chmodSync(open, 0o644)

  const refused = await one.init("--client-secret-file", open)
  chmodSync(open, 0o600)
  const taken = await one.init("--client-secret-file", open)

  expect(refused).toMatchObject({ code: 2, stdout: "" })
  expect(refused.stderr).toContain("--client-secret-file")
  expect(refused.stderr).toContain("chmod 600")
  expect(taken.code).toBe(0)
  expect(one.allOutput()).not.toContain("S3CRET")
})

test("`init` doesn't call a dropped client secret another one", { tags: "long" }, async () => {
  const one = await lab()
  const { clientId, clientSecret } = one.server.clients.post
  const secret = ["--client-secret-file", one.file("secret", clientSecret ?? "")]
  const init = async (issuer: string, ...args: readonly string[]): Promise<string> => {
    const ran = await one.run("init", "--issuer", issuer, "--client-id", clientId, ...args)
    return ran.stdout + ran.stderr
  }
  const { issuer } = one.server
  await init(`${issuer}/mistyped`, ...secret)

  expect(await init(issuer)).toContain("again, with another --issuer")
  expect(await init(issuer, ...secret)).toContain("again, with a --client-secret-file")
  expect(await init(issuer)).toContain("again, without a --client-secret-file")

  const minted = JSON.stringify(await one.server.mint({ clientId }))
  await init(issuer, ...secret, "--client-authentication", "client_secret_post")
  await one.runWithInput(minted, "login", "--import", "-")
  expect(await init(issuer)).toContain("was set up with a --client-secret-file")
})

test(
  "`init` prints how the client sends its secret, and names options that contradict this",
  { tags: "long" },
  async () => {
    const one = await lab()
    const { clientId, clientSecret } = one.server.clients.post
    const secret = one.file("secret", clientSecret ?? "")
    const client = ["--issuer", one.server.issuer, "--client-id", clientId]
    const init = (...args: readonly string[]): ReturnType<typeof one.run> =>
      one.run("init", ...client, ...args)
    const posted = ["--client-authentication", "client_secret_post"]

    const unknown = await init("--client-authentication", "private_key_jwt")
    const bare = await init(...posted)
    const basic = await init("--client-secret-file", secret)
    // Nobody has logged in yet, so the mistake can simply be corrected.
    const other = await init("--client-secret-file", secret, ...posted)

    expect(unknown).toMatchObject({ code: 2, stderr: expect.stringMatching(/client_secret_post/) })
    expect(bare).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(
        /--client-secret-file: is missing, but --client-authentication/,
      ),
    })
    expect(basic.code).toBe(0)
    expect(other).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^Set up again, with another --client-authentication/),
    })
    const minted = JSON.stringify(await one.server.mint({ clientId }))
    expect(await one.runWithInput(minted, "login", "--import", "-")).toMatchObject({ code: 0 })
    expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { generation: 2 } })
  },
)

test(
  "`init` with a new client secret passes it to the cluster, which then refreshes with it",
  { tags: "long" },
  async () => {
    const one = await lab()
    const { clientId, clientSecret } = one.server.clients.basic
    const client = ["--issuer", one.server.issuer, "--client-id", clientId]
    const initWith = (name: string, secret: string): ReturnType<typeof one.run> =>
      one.run("init", ...client, "--client-secret-file", one.file(name, secret))
    await initWith("old", "0LD-S3CRET")
    const minted = JSON.stringify(await one.server.mint({ clientId }))
    await one.runWithInput(minted, "login", "--import", "-")

    const changed = await initWith("new", clientSecret ?? "")
    const again = await initWith("new", clientSecret ?? "")

    expect(changed).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^All your devices use these settings now/),
    })
    expect(again).toMatchObject({ code: 0, stdout: expect.stringContaining("nothing was changed") })
    expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { generation: 2 } })
    expect(one.allOutput()).not.toContain("0LD-S3CRET")
  },
)

test("only the commands that are meant for it create a profile", async () => {
  const one = await lab()
  const response = one.file("response.json", JSON.stringify(await one.server.mint()))

  const commands = [
    ["token"],
    ["token", "--cached-only"],
    ["status"],
    ["devices"],
    ["logout"],
    ["takeover"],
  ]
  for (const args of [...commands, ["run"], ["login"], ["login", "--import", response]]) {
    const { code, value } = await one.json(...args)
    expect({ args, code, value }).toMatchObject({
      args,
      code: 3,
      value: { error: { code: "NOT_INITIALIZED", hint: expect.stringMatching(/quorate up/) } },
    })
  }
  expect(existsSync(one.profile)).toBe(false)
})

test("a command exits with 5 if the profile's directory holds files that are not quorate's", async () => {
  const one = await lab()
  mkdirSync(one.profile, { mode: 0o700 })
  writeFileSync(join(one.profile, "state.db"), "not a database ".repeat(100), { mode: 0o600 })
  writeFileSync(join(one.profile, "key"), Buffer.alloc(32), { mode: 0o600 })
  for (const args of [["token"], ["status"], ["token", "--cached-only"]]) {
    expect(await one.json(...args)).toMatchObject({
      code: 5,
      value: { error: { code: "STORE_FOREIGN" } },
    })
  }
  expect(await one.init()).toMatchObject({ code: 5, stdout: "" })

  const open = join(one.directory, "open")
  mkdirSync(open)
  chmodSync(open, 0o755)
  expect(await one.run("status", "--profile", open)).toMatchObject({ code: 5 })
  const file = one.file("file", "")
  expect(await one.run("status", "--profile", file)).toMatchObject({ code: 5 })
  // The system refuses to look there, as in the home directory of another user.
  const endless = join(one.directory, "endless")
  symlinkSync(endless, endless)
  expect(await one.run("token", "--profile", endless)).toMatchObject({ code: 5 })
})

test("a profile of another user is rejected", async ({ skip }) => {
  skip(process.getuid?.() !== 0, "needs root")
  const one = await lab()
  const foreign = join(one.directory, "foreign")
  mkdirSync(foreign, { mode: 0o700 })
  chownSync(foreign, 12_345, 12_345)
  const ran = await one.run("token", "--profile", foreign)
  expect(ran.code).toBe(5)
  expect(ran.stderr).toContain("another user")
})

test.for([
  ["is a file", /is not a socket/],
  ["is open to others", /accessible to other users/],
  ["belongs to another user", /another user/],
] as const)(
  "a profile whose socket %s is rejected, and the socket is not changed",
  async ([fault, message], { skip }) => {
    skip(fault === "belongs to another user" && process.getuid?.() !== 0, "needs root")
    const one = await lab()
    await one.loggedIn()
    const socket = join(one.profile, "socket")
    const listening = createServer()
    onTestFinished(() => void listening.close())
    if (fault === "is a file") writeFileSync(socket, "not a socket")
    else await new Promise<void>((resolve) => listening.listen(socket, resolve))
    chmodSync(socket, fault === "is open to others" ? 0o666 : 0o600)
    if (fault === "belongs to another user") chownSync(socket, 12_345, 12_345)
    const before = lstatSync(socket)

    expect(await one.json("token", "--force")).toMatchObject({
      code: 5,
      value: { error: { code: "STORE_UNUSABLE", message: expect.stringMatching(message) } },
    })
    expect((await one.run("doctor")).stdout).toMatch(/fault +host/)
    expect(lstatSync(socket).ino).toBe(before.ino)
    expect(one.server.counters().posts).toBe(0)
  },
)

test("a store of a newer version exits with 5, asks for an update, and is not changed", async () => {
  const one = await lab()
  await one.loggedIn()
  const store = join(one.profile, "state.db")
  const db = new DatabaseSync(store)
  db.exec("PRAGMA user_version = 99; PRAGMA wal_checkpoint(TRUNCATE)")
  db.close()
  const before = readFileSync(store)

  const response = one.file("more.json", JSON.stringify(await one.server.mint()))
  for (const args of [["token"], ["status"], ["login", "--import", response]]) {
    expect(await one.json(...args)).toMatchObject({
      code: 5,
      value: { error: { message: expect.stringMatching(/newer/) } },
    })
  }
  expect(readFileSync(store).equals(before)).toBe(true)
})

test("`init` exits with 5 and names a directory that cannot be created or written", async () => {
  const one = await lab()
  for (const profile of ["/sys/quorate", join(one.file("file", ""), "below")]) {
    const settings = ["--issuer", one.server.issuer, "--client-id", "app"]
    const { code, value } = await one.json("init", ...settings, "--profile", profile)
    expect({ code, value }).toMatchObject({
      code: 5,
      value: { error: { code: "STORE_UNUSABLE", message: expect.stringContaining(profile) } },
    })
  }
})

test("`init` says what is known about GitHub, without a request", async () => {
  const one = await lab()

  const ran = await one.run(
    "init",
    "--issuer",
    "https://github.com/login/oauth",
    "--client-id",
    "x",
  )

  expect(ran).toMatchObject({ code: 0, stderr: expect.stringMatching(/this is GitHub/) })
  expect(ran.stderr).toContain("device endpoint: https://github.com/login/device/code")
})

test("`set` changes the replay policy of a login without ending it", async () => {
  const one = await lab()
  await one.loggedIn()
  const policy = ["replay-policy", "multi-use"]

  const refused = await one.run("set", "issuer", "https://as.example")
  const wrong = await one.run("set", "replay-policy", "never")
  const done = await one.json("set", ...policy)

  expect(refused).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/no setting called issuer/),
  })
  expect(wrong).toMatchObject({ code: 2, stderr: expect.stringMatching(/replay-policy: expected/) })
  expect(done).toEqual({ code: 0, value: { replay_policy: "multi-use" } })
  expect((await one.run("doctor")).stdout).toMatch(/replay_policy\s+multi-use/)
  expect(await one.json("token", "--force")).toMatchObject({ code: 0, value: { epoch: 1 } })
})
