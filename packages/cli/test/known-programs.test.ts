// Some programs have their token URL in their code, whatever their file says.

import { expect, test } from "vitest"

import {
  ignoresTokenUrl,
  programIgnoringRotation,
  findMismatchedService,
  programsWithOldLibrary,
  initOptionsFor,
  loginCommandOf,
  programWithFixedTokenUrl,
  tokenUrlSetting,
} from "../src/commands/gateway/known-programs.ts"
import { describeProviderMismatch } from "../src/commands/gateway/program.ts"
import { settingsOf } from "../../../test/io/oauth/attempts.ts"
import { loginInFileAt, remotesIn } from "../../gateway/src/program-file.ts"

const GOOGLE = "https://oauth2.googleapis.com/token"

function isRefused(file: object): boolean {
  const text = JSON.stringify({ refresh_token: "1//secret", ...file })
  const login = loginInFileAt(text, "/refresh_token", "/token_uri")
  return ignoresTokenUrl(text, login!)
}

test("the file of Google's Python library is rejected, because the library ignores its token URL", () => {
  const file = { client_id: "app", client_secret: "s", token_uri: GOOGLE }
  expect(isRefused(file)).toBe(true)
  // Files of oauth2client, and files that name another server than Google's, are accepted.
  expect(isRefused({ ...file, token_response: {} })).toBe(false)
  expect(isRefused({ ...file, token_uri: "https://login.example/token" })).toBe(false)
})

test("`adopt` says which versions of lieer and gcalcli can go on with a file of the old library", () => {
  const file = { client_id: "app", refresh_token: "r", token_uri: GOOGLE }

  expect(programsWithOldLibrary(JSON.stringify({ ...file, token_response: null }))).toContain(
    "lieer up to 1.4",
  )
  expect(programsWithOldLibrary(JSON.stringify(file))).toBe("")
})

test("a login of mutt_oauth2.py at another service is recognized by the service's name, because its file has no address", () => {
  const file = { authflow: "authcode", refresh_token: "r", access_token_expiration: "" }
  const at = (registration: string, server: string): string | null => {
    const text = JSON.stringify({ ...file, registration })
    return findMismatchedService(text, loginInFileAt(text, "/refresh_token", null)!, server)
  }

  expect(at("google", "https://login.example")).toBe("Google")
  expect(at("google", "https://login.microsoftonline.com/common/v2.0")).toBe("Google")
  expect(at("microsoft", "https://accounts.google.com.example/token")).toBe("Microsoft")
  expect(at("google", "https://accounts.google.com")).toBeNull()
  expect(at("google", GOOGLE)).toBeNull()
  expect(at("microsoft", "https://login.microsoftonline.com/common/oauth2/v2.0/token")).toBeNull()
  // Users may add services to the script.
  expect(at("work", "https://login.example")).toBeNull()
  expect(at("constructor", "https://login.example")).toBeNull()
})

test("an rclone remote without a token URL belongs to the service of its type", () => {
  const at = (type: string, server: string, url = ""): string | null => {
    const text = `[files]\ntype = ${type}\n${url}token = {"refresh_token":"r"}\n`
    const [login] = remotesIn(text)
    return findMismatchedService(text, login!, server)
  }

  expect(at("drive", "https://login.example")).toBe("Google")
  expect(at("drive", "https://accounts.google.com")).toBeNull()
  expect(
    at("drive", "https://login.example", "token_url = https://login.example/token\n"),
  ).toBeNull()
  expect(at("webdav", "https://login.example")).toBeNull()
})

test("offlineimap is known not to save a new refresh token", () => {
  const text = "[Repository Remote]\noauth2_refresh_token = secret\n"
  const login = loginInFileAt(text, "/Repository Remote/oauth2_refresh_token", null)

  expect(login && programIgnoringRotation(login)).toBe("offlineimap")
})

test("the user is told where a program has its token URL if its file doesn't name one", () => {
  // The files of mutt_oauth2.py have these fields.
  const mutt = { registration: "google", authflow: "localhostauthcode", refresh_token: "r" }
  const text = JSON.stringify({ ...mutt, access_token: "a", access_token_expiration: "" })

  const setting = (file: string, at: string): string =>
    tokenUrlSetting(file, loginInFileAt(file, at, null)!)

  expect(setting(text, "/refresh_token")).toBe("`token_endpoint` in mutt_oauth2.py")
  expect(setting(CODEX, "/tokens/refresh_token")).toContain("CODEX_REFRESH_TOKEN_URL_OVERRIDE")
  expect(setting('{"tokens":{"refresh_token":"r"}}', "/tokens/refresh_token")).toBe(
    "the program's token URL",
  )
})

const CLAIMS = Buffer.from('{"client_id":"app_1"}').toString("base64url")
const CODEX = JSON.stringify({
  OPENAI_API_KEY: null,
  tokens: { access_token: `e30.${CLAIMS}.s`, refresh_token: "r" },
})

test("only the entry of opencode that is known to have a fixed token URL counts as such", () => {
  const entry = { type: "oauth", refresh: "r" }
  const text = JSON.stringify({ openai: entry, plugin: entry })
  const program = (at: string): string | null =>
    programWithFixedTokenUrl(text, loginInFileAt(text, at, null)!)

  expect([program("/openai/refresh"), program("/plugin/refresh")]).toEqual(["opencode", null])
})

test("the options of `init` name the server and the client of a known program", () => {
  const rclone = (more: string): string => {
    const text = `[files]\ntype = box\nclient_id = mine\n${more}token = {"refresh_token":"r"}\n`
    return initOptionsFor("rclone.conf", text, remotesIn(text)[0]!)
  }
  const codex = loginInFileAt(CODEX, "/tokens/refresh_token", null)!

  expect(rclone("client_secret = s\n")).toBe(
    "--issuer https://account.box.com --client-id mine --client-secret-file rclone.conf",
  )
  expect(rclone("token_url = https://login.example/oauth/token\n")).toBe(
    "--token-endpoint https://login.example/oauth/token --client-id mine",
  )
  expect(initOptionsFor("auth.json", CODEX, codex)).toBe(
    "--issuer https://auth.openai.com --client-id app_1",
  )
})

test("the messages and commands for a program hide the query of its token URL", () => {
  const url = "https://login.example/token?code=THE-KEY"
  const text = `[box]\ntype = box\ntoken_url = ${url}\ntoken = {"refresh_token":"r"}\n`
  const login = remotesIn(text)[0]!
  const provider = settingsOf({ issuer: "https://other.example", clientId: "app" })
  const server = { provider, tokenEndpoint: "https://other.example/token" }

  const texts = [
    initOptionsFor("rclone.conf", text, login),
    loginCommandOf("rclone.conf", text, login),
    describeProviderMismatch(server, { clientId: null, hasSecret: false }, url),
  ]

  for (const one of texts) {
    expect(one).toContain("https://login.example/token?...")
    expect(one).not.toContain("THE-KEY")
  }
})
