// @module-tag full

// `quorate adopt` and `quorate release` with the settings of rclone: whose login is in the file
// afterwards, and when the commands leave the file alone.

import { spawnSync } from "node:child_process"
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs"
import { join } from "node:path"

import { expect, test, vi } from "vitest"

import { clientForFile } from "../../../packages/gateway/src/adopted.ts"
import { writeNote } from "../../../packages/gateway/src/program-notes.ts"
import { placeholderFor } from "../../../packages/gateway/src/clients.ts"
import { remotesIn } from "../../../packages/gateway/src/program-file.ts"
import { gatewayIdentityKey } from "../../../packages/gateway/src/user-gateway.ts"
import { gatewayOf } from "../../../packages/gateway/test/gateways.ts"
import { mockedServer, TOKENS } from "../../helpers/mocked-server.ts"
import { app } from "../../session/features/login/mocked-login.ts"
import { adoptingLab, refreshLikeRclone } from "./adopting.ts"
import { lab } from "./quorate.ts"

const read = (file: string): string => readFileSync(file, "utf8")

test("an adopted login belongs to quorate, and rclone's file has a placeholder but is otherwise unchanged", async () => {
  const { at, one, session, settings } = await adoptingLab()
  const { file, was } = await settings("rclone.conf")
  const before = read(file)
  chmodSync(file, 0o640)
  symlinkSync(file, `${file}.link`)

  const ran = await one.run("adopt", `${file}.link`, "--yes", ...at)

  expect(ran).toMatchObject({ code: 0 })
  expect(ran.stderr).toContain(`client "quorate-public" at ${one.server.issuer}`)
  const standIn = /quorate-refresh-[\w-]+/.exec(read(file))?.[0] ?? ""
  const { tokenEndpoint } = one.server
  const url = `${at[1]}/oauth/token?before=${tokenEndpoint}`
  expect(read(file)).toBe(before.replace(was, standIn).replace(tokenEndpoint, url))
  expect(statSync(file).mode & 0o777).toBe(0o640)
  // The only request was the one that checked whether the server accepts the login.
  expect(one.server.counters()).toMatchObject({ posts: 1 })
  expect(await refreshLikeRclone(file)).toBe(200)
  expect(await session.getToken()).toMatchObject({ epoch: 1, generation: 2 })
  expect(one.allOutput()).not.toContain(was)
  expect(spawnSync("grep", ["-rl", was, one.directory]).stdout.toString()).toBe("")
  const again = await one.run("adopt", file, ...at)
  expect(again).toMatchObject({ code: 0, stdout: "[files] uses quorate already.\n" })
  const elsewhere = ["--gateway", at[1].replace("127.0.0.1", "localhost"), "--yes"]
  expect(await one.run("adopt", file, ...elsewhere)).toMatchObject({ code: 0 })
  expect(await refreshLikeRclone(file)).toBe(200)
})

test("on a device that has a login, an adopted rclone uses that login, and its own is not revoked at the server", async () => {
  const { at, one, session, settings } = await adoptingLab()
  const [first, second] = [await settings("a"), await settings("b")]
  await one.run("adopt", first.file, "--yes", ...at)

  const ran = await one.run("adopt", second.file, "--yes", ...at)

  expect(ran.stderr).toContain("forgotten here, but not revoked at the server")
  expect([await refreshLikeRclone(first.file), await refreshLikeRclone(second.file)]).toEqual([
    200, 200,
  ])
  expect(session.status()).toMatchObject({ epoch: 1, generation: 2 })
  expect(one.server.isAlive(second.was)).toBe(true)
})

test("`adopt` leaves rclone's settings unchanged if quorate could not continue with their login", async () => {
  const { at, one, settings } = await adoptingLab()
  const { file } = await settings("rclone.conf")
  const whole = read(file)
  const cases: readonly (readonly [text: string, options: readonly string[], says: string])[] = [
    [whole, at, "--yes is needed"],
    [whole, ["--yes", "--gateway", "http://127.0.0.1:1"], "no gateway responds"],
    [whole, ["--yes", "--gateway", "http://gateway.example"], "must be an https: URL"],
    [whole, ["--yes", "--remote", "other", ...at], "no [other] with a login"],
    [whole.replace("quorate-public", "another"), ["--yes", ...at], "not set up for"],
    [whole.replace(/client_id.*\n/, ""), ["--yes", ...at], "has no client_id"],
    [`${whole}client_secret = s\n`, ["--yes", ...at], "not set up for"],
    [
      `${whole}# ${whole.split("\n").at(-2)}\n`,
      ["--yes", ...at],
      "also somewhere else in the file",
    ],
    ["RCLONE_ENCRYPT_V0:\nabc", ["--yes", ...at], "it is encrypted"],
    ["-----BEGIN PGP MESSAGE-----\n\nhQGM\n", ["--yes", "--at", "/refresh", ...at], "encrypted"],
  ]
  for (const [text, options, says] of cases) {
    writeFileSync(file, text)
    const ran = await one.run("adopt", file, ...options)
    expect([ran.code, ran.stderr.replaceAll(/\s+/g, " ")]).toEqual([
      expect.toSatisfy((code) => code !== 0),
      expect.stringContaining(says),
    ])
    expect(read(file)).toBe(text)
  }

  writeFileSync(file, whole)
  mkdirSync(`${file}.quorate.new`)
  const ran = await one.run("adopt", file, "--yes", ...at)

  expect(ran.stderr).toContain("cannot be changed")
  expect(read(file)).toBe(whole)
  const left = readdirSync(join(one.profile, "gateway"))
  expect(left.filter((name) => name.startsWith(".move."))).toEqual([])
})

test("`release` gives the login back to rclone if no other program uses it, and quorate forgets it", async () => {
  const { at, one, session, settings } = await adoptingLab()
  const { file, was } = await settings("rclone.conf")
  const before = read(file)
  await one.run("adopt", file, "--yes", ...at)
  expect(await refreshLikeRclone(file)).toBe(200)

  const ran = await one.run("release", file, "--yes")

  expect(ran).toMatchObject({ code: 0, stdout: `${file} has its login back.\n` })
  const now = remotesIn(read(file))[0]?.refreshToken ?? ""
  expect(read(file)).toBe(before.replace(was, now))
  expect([now === was, one.server.isAlive(now)]).toEqual([false, true])
  expect(session.status()).toMatchObject({ stage: "relogin", cause: "logged_out" })
  expect(await refreshLikeRclone(file)).toBe(200)
  expect(readdirSync(join(one.profile, "gateway")).filter((name) => /^\w/.test(name))).toEqual([])
  expect(one.allOutput()).not.toContain(now)
  expect(one.server.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
  for (const command of ["status", "logins"])
    expect((await one.run(command)).stdout).toContain(`No login: it was given back to ${file}.`)
  const again = await one.run("release", file, "--yes")
  expect([again.code, again.stderr]).toEqual([2, expect.stringContaining("does not use quorate")])
})

test("if others use the login, `release` leaves rclone with quorate until it has a new login", async () => {
  const { at, one, session, settings } = await adoptingLab()
  const [first, second] = [await settings("a"), await settings("b")]
  for (const { file } of [first, second]) await one.run("adopt", file, "--yes", ...at)
  const adopted = read(first.file)

  const given = one.start("release", first.file, "--yes")
  await given.printsNote(/rclone config reconnect "files,token_url='(\S+)':"/)
  expect(await refreshLikeRclone(first.file)).toBe(200)
  given.process.kill("SIGINT")
  expect(await given.ended).toMatchObject({ code: 130 })
  expect(read(first.file)).toBe(adopted)
  expect(await refreshLikeRclone(first.file)).toBe(200)

  const done = one.start("release", first.file, "--yes")
  await done.printsNote(/(rclone config reconnect "files,)/)
  const { refresh_token: next } = await one.server.mint()
  writeFileSync(first.file, read(first.file).replace(/quorate-refresh-[\w-]+/, next))
  expect(await done.ended).toMatchObject({ code: 0 })

  expect([await refreshLikeRclone(first.file), await refreshLikeRclone(second.file)]).toEqual([
    200, 200,
  ])
  expect(session.status()).toMatchObject({ epoch: 1 })
  expect(readdirSync(join(one.profile, "gateway")).filter((name) => name.includes("a."))).toEqual(
    [],
  )
  expect(one.server.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
})

test("a yes to `release` doesn't count if another program was adopted before it, and the user is asked again", async () => {
  const { at, one, settings } = await adoptingLab()
  const [first, second] = [await settings("a"), await settings("b")]
  await one.run("adopt", first.file, "--yes", ...at)
  const adoptFirst = async (): Promise<"y"> => {
    await one.start("adopt", second.file, "--yes", ...at).ended
    return "y"
  }

  const ran = await one.startHere([adoptFirst, () => "n"], "release", first.file).ended

  expect(ran).toMatchObject({
    code: 6,
    stderr: expect.stringMatching(/has changed since[^]*needs a login of its own/),
  })
  expect([await refreshLikeRclone(first.file), await refreshLikeRclone(second.file)]).toEqual([
    200, 200,
  ])
})

test("an `adopt` that is given up leaves the placeholder of another one alone", async () => {
  const { at, one, settings } = await adoptingLab()
  const { file } = await settings("rclone.conf")
  const giveUp = async (): Promise<"y"> => {
    expect((await one.start("adopt", file, ...at).ended).code).toBe(2)
    return "y"
  }

  const ran = await one.startHere([giveUp], "adopt", file, ...at).ended

  expect([ran.code, await refreshLikeRclone(file)]).toEqual([0, 200])
})

test("two `adopt` of one file at the same time both work", async () => {
  const { at, one, settings } = await adoptingLab()
  const { file } = await settings("rclone.conf")

  const both = [1, 2].map(() => one.start("adopt", file, "--yes", ...at).ended)

  expect((await Promise.all(both)).map(({ code, stderr }) => (code === 0 ? 0 : stderr))).toEqual([
    0, 0,
  ])
  expect(await refreshLikeRclone(file)).toBe(200)
  expect(one.server.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
})

test("without a terminal `release` doesn't wait forever for a login with the program", async () => {
  const { at, one, settings } = await adoptingLab()
  const [first, second] = [await settings("a"), await settings("b")]
  for (const { file } of [first, second]) await one.run("adopt", file, "--yes", ...at)
  const now = vi.spyOn(performance, "now")
  const releasing = one.startHere("", "release", first.file, "--yes")
  await releasing.printsNote(/(now log in with the program)/)
  now.mockImplementation(() => Date.now() + 3_600_000)

  const { code, stderr } = await releasing.ended
  now.mockRestore()

  expect([code, stderr]).toEqual([4, expect.stringContaining("the user hasn't logged in")])
  expect(await refreshLikeRclone(first.file)).toBe(200)
})

test("`adopt` also works with a gateway that is the IPC client of another program", async () => {
  const { one, session, settings } = await adoptingLab()
  const { file } = await settings("rclone.conf")
  const gateway = one.start("gateway", "--listen", "127.0.0.1:0")
  const [, url = ""] = await gateway.prints(/listening at (http:\S+)/)

  expect(await one.run("adopt", file, "--yes", "--gateway", url)).toMatchObject({ code: 0 })

  expect(await refreshLikeRclone(file)).toBe(200)
  expect(session.status()).toMatchObject({ epoch: 1, generation: 2 })
})

test("the login of an unknown program moves between the places that the options name, and back", async () => {
  const { at, one } = await adoptingLab()
  const { refresh_token: was } = await one.server.mint()
  const { tokenEndpoint: url } = one.server
  const textOf = (refresh: string): string =>
    `{ "tokens": { "refresh": "${refresh}" }, "url": "${url}", "id": 12345678901234567890 }`
  const file = one.file("auth.json", textOf(was))
  const places = ["--at", "/tokens/refresh", "--token-url-at", "/url"]

  expect(await one.run("adopt", file, "--yes", ...places, ...at)).toMatchObject({ code: 0 })

  const adopted = JSON.parse(read(file)) as { tokens: { refresh: string }; url: string }
  const body = new URLSearchParams({
    grant_type: "refresh_token",
    refresh_token: adopted.tokens.refresh,
  })
  expect((await fetch(adopted.url, { method: "POST", body })).status).toBe(200)
  expect(await one.run("release", file, "--yes")).toMatchObject({ code: 0 })
  const { refresh } = (JSON.parse(read(file)) as typeof adopted).tokens
  expect([read(file), one.server.isAlive(refresh)]).toEqual([textOf(refresh), true])
})

test("a second remote that shared a login which quorate keeps doesn't go on naming the gateway", async () => {
  const { at, one, settings } = await adoptingLab()
  const [{ file }, other] = [await settings("a"), await settings("b")]
  writeFileSync(file, read(file) + read(file).replace("[files]", "[backup]"))
  for (const each of [file, other.file]) await one.run("adopt", each, "--yes", ...at)

  const releasing = one.startHere("", "release", file, "--yes")
  await releasing.printsNote(/(now log in with the program)/)
  writeFileSync(file, read(file).replace(/quorate-refresh-[\w-]+/, "its-own"))

  const { code, stderr } = await releasing.ended
  expect([code, stderr]).toEqual([0, expect.stringContaining("reconnect backup: --config")])
  expect(read(file)).not.toContain(at[1])
  expect(read(file)).not.toContain("quorate-refresh-")
})

test.each([
  ["quotes a token with a #, and says so", "rt-0", "'rt#2'"],
  ["leaves it bare if the program's own was like that", "rt#0", "rt#2"],
])("in a dotenv file, `release` %s", async (_, own, written) => {
  let number = 0
  const as = await mockedServer(() => [200, { ...TOKENS, refresh_token: `rt#${(number += 1)}` }])
  const one = await lab()
  const { url } = await gatewayOf(await app(as, one.profile), {
    clients: join(one.profile, "gateway"),
    proofKeys: () => [gatewayIdentityKey()],
  })
  const file = one.file(".env", `REFRESH_TOKEN=${own}\n`)
  // The second `adopt` finds only the placeholder, and must keep what the first has noted.
  const adopt = ["adopt", file, "--at", "/REFRESH_TOKEN", "--yes", "--gateway", url]
  for (const words of [adopt, adopt]) expect(await one.run(...words)).toMatchObject({ code: 0 })

  const { code, stderr } = await one.run("release", file, "--yes")

  expect([code, read(file)]).toEqual([0, `REFRESH_TOKEN=${written}\n`])
  expect(stderr.includes("special characters")).toBe(own === "rt-0")
})

test("the user is told what to change in mutt's script, and its login never goes to another service", async () => {
  const { at, one, session } = await adoptingLab()
  const { refresh_token: token } = await one.server.mint()
  // The fields that mutt_oauth2.py writes.
  const about = { email: "me@mail.example", access_token: "", access_token_expiration: "" }
  const fileOf = (registration: string): string => {
    const all = { registration, authflow: "authcode", ...about, refresh_token: token }
    return one.file(registration, JSON.stringify(all))
  }
  const [google, work] = [fileOf("google"), fileOf("work")]
  const before = read(google)

  const refused = await one.run("adopt", google, "--at", "/refresh_token", "--yes", ...at)
  const adopted = await one.run("adopt", work, "--at", "/refresh_token", "--yes", ...at)

  expect([refused.code, refused.stderr]).toEqual([2, expect.stringContaining("is at Google")])
  expect(read(google)).toBe(before)
  expect(adopted.stdout).toContain(`\`token_endpoint\` in mutt_oauth2.py to ${at[1]}/oauth/token`)
  expect(session.status()).toMatchObject({ epoch: 1, stage: "ready" })
})

test("`reset` completes a login that an interrupted `adopt` left unfinished, and asks before it ends that login", async () => {
  const { at, one, settings, whileClosed } = await adoptingLab()
  const { file } = await settings("rclone.conf")
  await one.run("adopt", file, "--yes", ...at)
  const standIn = remotesIn(read(file))[0]?.refreshToken
  const tokens = await one.server.mint()
  await whileClosed(async () => {
    await one.run("logout")
    const login = { file, at: "/files/token/refresh_token", standIn, epoch: 2, tokens }
    writeFileSync(join(one.profile, "gateway", ".moving"), JSON.stringify(login))

    const asked = await one.run("reset")

    expect(asked.stderr).toContain("No other device has this login")
    expect((await one.json("token")).value).toMatchObject({ epoch: 3 })
  })
})

test("`logout` also ends a login that an interrupted `adopt` left unfinished", async () => {
  const { at, one, settings, whileClosed } = await adoptingLab()
  const { file } = await settings("rclone.conf")
  await one.run("adopt", file, "--yes", ...at)
  const standIn = remotesIn(read(file))[0]?.refreshToken
  const tokens = await one.server.mint()
  const { session } = await whileClosed(async () => {
    await one.run("logout")
    const login = { file, at: "/files/token/refresh_token", standIn, epoch: 2, tokens }
    writeFileSync(join(one.profile, "gateway", ".moving"), JSON.stringify(login))

    expect(await one.run("logout")).toMatchObject({ code: 0 })
  })

  expect(await refreshLikeRclone(file)).toBe(400)
  expect(session.status()).toMatchObject({ stage: "relogin", epoch: 4 })
})

test("`quorate reset` says how programs get their own login before theirs ends", async () => {
  const one = await lab()
  await one.loggedIn()
  const file = one.file("rclone.conf", "")
  const clients = join(one.profile, "gateway")
  placeholderFor(clients, clientForFile(file))
  writeNote(clients, clientForFile(file), { file })

  const done = await one.run("reset", "--yes")

  expect(done).toMatchObject({ code: 0, stderr: expect.stringContaining(`release ${file}`) })
})

test.runIf(process.platform !== "win32")(
  "a shell passes each file of a printed `release` command as one argument",
  async () => {
    const one = await lab()
    await one.loggedIn()
    const clients = join(one.profile, "gateway")
    const names = ["my box.conf", `it's "mine"`, "$HOME`echo x`", "two\nlines", "--yes"]
    const files = names.map((name) => one.file(name, ""))
    for (const file of files) {
      placeholderFor(clients, clientForFile(file))
      writeNote(clients, clientForFile(file), { file })
    }

    const { stderr } = await one.run("reset", "--yes")

    const commands = stderr.match(/^quorate .*release (?:'[^']*'|"[^"]*"|\\.|[^\s'"\\])+$/gm) ?? []
    const script = [`quorate() { shift $(($# - 1)); printf '%s\\0' "$1"; }`, ...commands].join("\n")
    const { stdout } = spawnSync("sh", ["-c", script], { encoding: "utf8" })
    expect(stdout.split("\0").slice(0, -1).toSorted()).toEqual(files.toSorted())
  },
)
