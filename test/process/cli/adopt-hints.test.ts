// @module-tag full

// Follows what `adopt`, `status` and `doctor` say about a program, from an empty home to a working
// program, and again after its grant has ended or it has logged out.

import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { freePort } from "../../../cluster/free-port.ts"
import { clientForFile } from "../../../packages/gateway/src/adopted.ts"
import { remotesIn } from "../../../packages/gateway/src/program-file.ts"
import { writeNote } from "../../../packages/gateway/src/program-notes.ts"
import { stateIn } from "../../helpers/portable.ts"
import { adoptingLab, refreshLikeRclone } from "./adopting.ts"
import { type Lab, lab } from "./quorate.ts"

const read = (file: string): string => readFileSync(file, "utf8")

/** Returns the arguments of the first command with this verb that the text names. */
function commandIn(text: string, verb: string): string[] {
  const [, words] = new RegExp(`\`quorate (?:--profile \\S+ )?(${verb} [^\`]+)\``).exec(text) ?? []
  if (words === undefined) throw new Error(`no ${verb} command in: ${text}`)
  return words.replaceAll(/['"]/g, "").split(" ")
}

/** A user with no profile and no service manager, whose gateway has a free port. */
async function emptyHome(): Promise<Lab> {
  const one = await lab({ accessTokenTtlSeconds: 3_600 })
  const { environment, folder } = stateIn(one.directory)
  one.environment = { ...environment, PATH: one.directory }
  one.hasOwnProcesses = true
  mkdirSync(join(folder, "quorate-gateway"), { mode: 0o700, recursive: true })
  writeFileSync(join(folder, "quorate-gateway", "port"), String(await freePort()))
  onTestFinished(async () => {
    await one.run("down")
  })
  return one
}

/** Puts a new login into the file, as `rclone config reconnect` does. */
async function logInLikeRclone(one: Lab, file: string): Promise<void> {
  const { refresh_token: next } = await one.server.mint()
  writeFileSync(file, read(file).replace(remotesIn(read(file))[0]?.refreshToken ?? "", next))
}

test.for(["--token-endpoint", "--issuer"])(
  "with %s the hints lead to a working program, and again after the grant has ended",
  async (option) => {
    const one = await emptyHome()
    const { issuer, tokenEndpoint } = one.server
    const minted = await one.server.mint()
    const remote = `type = box\nclient_id = quorate-public\ntoken_url = ${tokenEndpoint}`
    const file = one.file("rclone.conf", `[files]\n${remote}\ntoken = ${JSON.stringify(minted)}\n`)

    const first = await one.run("adopt", file, "--yes")
    const init = commandIn(first.stderr, "init")
    const set = await one.run(
      ...(option === "--issuer" ? init.with(1, option).with(2, issuer) : init),
    )
    const adopted = await one.run("adopt", file, "--yes")

    expect([first.code, set.code, adopted.code]).toEqual([3, 0, 0])
    expect(first.stderr).toContain("use --issuer URL instead")
    expect(set.stdout).toMatch(/^Set up\. Next[^\n]*quorate adopt FILE/)
    expect(/quorate login$/m.test(set.stdout)).toBe(option === "--issuer")
    expect(adopted.stderr).toContain("stop or delete every copy of this file on other machines")
    expect(await refreshLikeRclone(file)).toBe(200)

    // A forgotten copy uses the first refresh token again, and the server revokes the grant.
    const secret = one.file("copy.conf", read(file))
    const body = { grant_type: "refresh_token", client_id: "quorate-public", ...minted }
    await fetch(tokenEndpoint, { method: "POST", body: new URLSearchParams(body as never) })
    const token = await one.run("token", "--force")
    const said = [token.stderr, (await one.run("status")).stdout, (await one.run("doctor")).stdout]

    for (const text of said) {
      expect(text).toContain(
        `rclone config reconnect "files,token_url='${tokenEndpoint}':" --config`,
      )
      expect(text).not.toContain("quorate login")
    }
    await logInLikeRclone(one, file)
    expect(await one.run(...commandIn(token.stderr, "adopt"), "--yes")).toMatchObject({ code: 0 })
    expect([await refreshLikeRclone(file), await refreshLikeRclone(secret)]).toEqual([200, 200])
  },
)

test("without a login page or a program, `status` and `login` name the two ways to import a login", async () => {
  const one = await lab()
  await one.run("init", "--token-endpoint", one.server.tokenEndpoint, "--client-id", "a")

  for (const command of ["status", "login"]) {
    const { stderr, stdout } = await one.run(command)
    expect(stdout + stderr).toMatch(/`quorate adopt FILE`.*`quorate login --import FILE`/)
    expect(stdout + stderr).not.toMatch(/quorate login$/m)
  }
})

test("an entry with a fixed token URL is refused before anything is set up, unless it is adopted already", async () => {
  const { at, one } = await adoptingLab()
  const textOf = (refresh: string): string => JSON.stringify({ openai: { type: "oauth", refresh } })
  const file = one.file("auth.json", textOf("its-own"))
  const elsewhere = join(one.directory, "none")

  const refused = await one.run("adopt", file, "--at", "/openai/refresh", "--profile", elsewhere)

  expect([refused.code, refused.stderr]).toEqual([2, expect.stringContaining("fixed token URL")])
  expect([read(file), existsSync(elsewhere)]).toEqual([textOf("its-own"), false])
  writeFileSync(file, textOf("quorate-refresh-of-an-earlier-release"))
  const again = await one.run("adopt", file, "--at", "/openai/refresh", "--yes", ...at)
  expect(again).toMatchObject({ code: 0, stdout: expect.stringContaining(`release ${file}`) })
})

test("`status` and `doctor` show a program that has never asked, and one that has logged out", async () => {
  const { at, one } = await adoptingLab()
  const file = join(one.directory, "auth.json")
  const logIn = async (): Promise<void> =>
    writeFileSync(file, JSON.stringify({ auth_mode: "chatgpt", tokens: await one.server.mint() }))
  const send = async (path: string): Promise<number> => {
    const token = /quorate-refresh-[\w-]+/.exec(read(file))?.[0] ?? ""
    const form =
      path === "token" ? { grant_type: "refresh_token", refresh_token: token } : { token }
    const body = new URLSearchParams(form as Record<string, string>)
    return (await fetch(`${at[1]}/oauth/${path}`, { method: "POST", body })).status
  }
  const said = async (): Promise<string[]> => [
    (await one.run("status")).stdout,
    (await one.run("doctor")).stdout,
  ]
  await logIn()

  const lost = await one.run("adopt", file, ...at)
  const adopted = await one.run("adopt", file, "--at", "/tokens/refresh_token", "--yes", ...at)

  const setting = `CODEX_REFRESH_TOKEN_URL_OVERRIDE to ${at[1]}/oauth/token`
  expect(lost.stderr).toContain("--at /tokens/refresh_token")
  expect(adopted.stdout).toContain(setting)
  for (const text of await said()) expect(text).toMatch(new RegExp(`hasn't asked.*${setting}`))
  expect(await send("token")).toBe(200)
  for (const text of await said()) expect(text).not.toContain("hasn't asked")

  // A copy of the file logs out.
  await send("revoke")
  for (const text of await said()) expect(text).toContain("has logged out")
  const adopt = commandIn((await one.run("status")).stdout, "adopt")
  expect(await one.run(...adopt)).toMatchObject({ code: 2 })
  expect((await one.run("status")).stdout).toContain("has logged out")
  await one.run(...adopt, "--yes")
  expect(await send("token")).toBe(200)

  // The program itself logs out, and deletes its file.
  await send("revoke")
  rmSync(file)
  for (const text of await said()) expect(text).toMatch(/has logged out.*`codex login`/)
  await logIn()
  await one.run(...adopt, "--yes")
  expect(await send("token")).toBe(200)
})

test("`adopt` closes the file to other users, and warns like `doctor` if it is opened again", async () => {
  const { at, one, settings } = await adoptingLab()
  const { file } = await settings("rclone.conf")
  chmodSync(file, 0o644)
  expect((await one.run("adopt", file, ...at)).stderr).toContain("Other users lose their access")
  expect(statSync(file).mode & 0o777).toBe(0o644)
  await one.run("adopt", file, "--yes", ...at)
  expect(statSync(file).mode & 0o777).toBe(0o600)

  const said = async (mode: number): Promise<readonly string[]> => {
    chmodSync(file, mode)
    const ran = [await one.run("adopt", file, "--yes", ...at), await one.run("doctor")]
    expect([...ran.map(({ code }) => code), statSync(file).mode & 0o777]).toEqual([0, 0, mode])
    return ran.map(({ stderr, stdout }) => stdout + stderr)
  }

  for (const text of [...(await said(0o644)), ...(await said(0o640))])
    expect(text).toMatch(/other users can read \S+rclone.conf.*chmod 600 \S+rclone.conf/)
  for (const text of await said(0o600)) expect(text).not.toContain("other users")

  chmodSync(file, 0o644)
  await logInLikeRclone(one, file)
  expect((await one.run("doctor")).stdout).not.toContain("other users")
})

test("`release` of a file that is gone revokes the placeholder in its copies", async () => {
  const { at, one, settings } = await adoptingLab()
  const { file } = await settings("rclone.conf")
  await one.run("adopt", file, "--yes", ...at)
  const copy = one.file("copy.conf", read(file))
  rmSync(file)

  const release = commandIn((await one.run("status")).stdout, "release")

  expect(await one.run(...release, "--yes")).toMatchObject({ code: 0 })
  expect(await refreshLikeRclone(copy)).toBe(400)
  expect((await one.run("status")).stdout).not.toContain(file)
})

test("a rejected login leaves the placeholder in copies of the file valid for the next one", async () => {
  const { at, one, session, settings } = await adoptingLab()
  const { file } = await settings("rclone.conf")
  await one.run("adopt", file, "--yes", ...at)
  const copy = one.file("copy.conf", read(file))
  await session.logout()
  const { refreshToken = "", tokenUrl } = remotesIn(read(file))[0] ?? {}
  const body = new URLSearchParams({ grant_type: "refresh_token", refresh_token: refreshToken })
  const ended = await fetch(tokenUrl ?? "", { method: "POST", body })
  expect(await ended.text()).toMatch(/invalid_grant.*status` says how to log in again/)
  writeFileSync(file, read(file).replace(/quorate-refresh-[\w-]+/, "not-a-token"))

  const rejected = await one.run("adopt", file, "--yes", ...at)
  await logInLikeRclone(one, file)
  await one.run("adopt", file, "--yes", ...at)

  expect(rejected.stderr).toContain("Log in with the program again")
  expect(await refreshLikeRclone(copy)).toBe(200)
})

test("`status` doesn't take the server of another entry for the program's gateway", async () => {
  const { at, one, settings } = await adoptingLab()
  const { file } = await settings("rclone.conf")
  writeFileSync(file, `[other]\ntoken_url = ${one.server.issuer}/oauth/token\n${read(file)}`)
  await one.run("adopt", file, "--yes", ...at)

  const { value } = await one.json("status")

  expect(value["programs"]).toEqual([{ file, gateway: at[1], gateway_runs: true }])
})

const OF_OTHER_LOGIN = "quorate-refresh-of-another-login"

/** An adopted JSON file with the entry `a`, and an entry `b` of another login. */
async function adoptedJson() {
  const { at, one } = await adoptingLab()
  const { refresh_token: token } = await one.server.mint()
  const entries = { a: { token, url: one.server.tokenEndpoint }, b: { token: OF_OTHER_LOGIN } }
  const file = realpathSync(one.file("auth.json", JSON.stringify(entries)))
  const adopt = ["adopt", file, "--at", "/a/token", ...at]
  expect(await one.run(...adopt, "--token-url-at", "/a/url", "--yes")).toMatchObject({ code: 0 })
  const entry = (): typeof entries.a => (JSON.parse(read(file)) as typeof entries).a
  const setToken = (next: string): void =>
    writeFileSync(file, read(file).replace(entry().token, next))
  /** Leaves only what 0.11.0 noted. */
  const ageNote = (): void => writeNote(join(one.profile, "gateway"), clientForFile(file), { file })
  return { adopt, ageNote, at, entry, file, one, setToken }
}

test("`release` leaves the token URL of an entry that another login has adopted since", async () => {
  const { file, one, setToken } = await adoptedJson()
  setToken(`${OF_OTHER_LOGIN}-too`)
  const before = read(file)

  expect(await one.run("release", file, "--yes")).toMatchObject({ code: 0 })

  expect(read(file)).toBe(before)
})

test("another login's placeholder in the file hides neither a logout nor the token URL", async () => {
  const { entry, file, one, setToken } = await adoptedJson()
  setToken("its-own")

  expect((await one.run("status")).stdout).toContain("has lost its placeholder")
  await one.run("release", file, "--yes")
  expect(entry().url).toBe(one.server.tokenEndpoint)
})

test("`release` restores a token URL that 0.11.0 wrote, after an `adopt` without --token-url-at", async () => {
  const { adopt, ageNote, entry, file, one } = await adoptedJson()
  ageNote()

  const again = await one.run(...adopt, "--yes")
  await one.run("release", file, "--yes")

  expect(entry().url).toBe(one.server.tokenEndpoint)
  expect(again.stdout).toContain("uses quorate already")
})

test("a declined `adopt` leaves the placeholder that 0.11.0 made valid for copies of the file", async () => {
  const { adopt, ageNote, entry, one, setToken } = await adoptedJson()
  const { token, url } = entry()
  ageNote()
  setToken("its-own")

  expect(await one.run(...adopt)).toMatchObject({ code: 2 })

  const body = new URLSearchParams({ grant_type: "refresh_token", refresh_token: token })
  expect((await fetch(url, { method: "POST", body })).status).toBe(200)
})

test("after the program's own login, the URL of --gateway isn't taken for its server", async () => {
  const { at, one, session, settings } = await adoptingLab()
  const { file } = await settings("rclone.conf")
  writeFileSync(
    file,
    read(file)
      .replace("box", "other")
      .replace(/token_url.*\n/, ""),
  )
  await one.run("adopt", file, "--yes", ...at)
  await session.logout()
  await logInLikeRclone(one, file)

  const first = await one.run("adopt", file, "--profile", join(one.directory, "none"), ...at)
  const again = await one.run("adopt", file, "--yes", ...at)

  expect(first.stderr).toContain("init --issuer URL")
  expect(again).toMatchObject({ code: 0 })
  expect(remotesIn(read(file))[0]?.tokenUrl).toBe(`${at[1]}/oauth/token`)
})

test("the first hint says where a hidden query is, and names no local profile for the other device", async () => {
  const one = await lab()
  const remote = `client_id = a\ntoken_url = ${one.server.tokenEndpoint}?code=THE-KEY`
  const file = one.file("rclone.conf", `[files]\n${remote}\ntoken = {"refresh_token":"its-own"}\n`)

  const { stderr } = await one.run("adopt", file, "--profile", join(one.directory, "none"))
  const init = await one.run(...commandIn(stderr, "init"))

  expect(stderr).not.toContain("THE-KEY")
  expect(stderr).toMatch(
    /whole URL from \S+rclone.conf.*`quorate invite` there and `quorate --profile \S+ up` here/,
  )
  expect(init).toMatchObject({ code: 2, stderr: expect.stringContaining("whole URL") })
})
