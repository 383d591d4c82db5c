/**
 * Glewlwyd, a server written in C, from its Debian package. Its pages need a browser that runs
 * scripts. This file calls the same API as those scripts.
 */

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { gunzipSync } from "node:zlib"

import { vi } from "vitest"

import { Front, type OtherServer, passed } from "./front.ts"
import { freePort } from "../../../cluster/free-port.ts"
import { removeFolder } from "../../helpers/folders.ts"

/** The folder with the package's files, if it isn't installed. */
const ROOT = process.env["GLEWLWYD_ROOT"] ?? "/"

const SCHEMA = join(ROOT, "usr/share/doc/glewlwyd/database/init.sqlite3.sql.gz")

export const hasGlewlwyd: boolean = existsSync(SCHEMA)

const CLIENT = "quorate"
/** Without a secret, its client couldn't end a login. */
const SECRET = "only-for_tests"
const PERSON = { username: "ada", password: "correct horse" }

/**
 * The settings of its OpenID Connect plugin. Each refresh token works once, and a second use ends
 * the login.
 */
const PLUGIN = {
  "jwt-type": "sha",
  "jwt-key-size": "256",
  key: "only for tests",
  "access-token-duration": 3_600,
  "refresh-token-duration": 1_209_600,
  "code-duration": 600,
  "refresh-token-rolling": true,
  "refresh-token-one-use": "always",
  "allow-non-oidc": true,
  "auth-type-code-enabled": true,
  "auth-type-token-enabled": false,
  "auth-type-id-token-enabled": true,
  "auth-type-none-enabled": false,
  "auth-type-password-enabled": false,
  "auth-type-client-enabled": false,
  "auth-type-refresh-enabled": true,
  "pkce-allowed": true,
  "pkce-method-plain-allowed": false,
  "introspection-revocation-allowed": true,
  "introspection-revocation-allow-target-client": true,
  "subject-type": "public",
}

export async function startGlewlwyd(): Promise<OtherServer> {
  const front = await Front.open()
  const port = await freePort()
  const directory = mkdtempSync(join(tmpdir(), "quorate-glewlwyd-"))
  const database = new DatabaseSync(join(directory, "glewlwyd.db"))
  database.exec(gunzipSync(readFileSync(SCHEMA)).toString())
  const config = join(directory, "glewlwyd.conf")
  writeFileSync(config, configuration(front.origin, port, directory))
  const child = spawn(join(ROOT, "usr/bin/glewlwyd"), [`--config-file=${config}`], {
    env: { HOME: directory, LD_LIBRARY_PATH: join(ROOT, "usr/lib/x86_64-linux-gnu") },
    stdio: "ignore",
  })
  const backend = `http://127.0.0.1:${port}`
  await vi.waitFor(() => fetch(`${backend}/config`))

  async function logged(credentials: object): Promise<string> {
    const response = await asked("", "POST", "/api/auth/", credentials)
    return response.headers
      .getSetCookie()
      .map((one) => one.replace(/;.*/, ""))
      .join("; ")
  }
  async function asked(
    cookie: string,
    method: string,
    to: string,
    body: object,
  ): Promise<Response> {
    const headers = { cookie, "content-type": "application/json" }
    const response = await fetch(backend + to, { method, headers, body: JSON.stringify(body) })
    if (!response.ok) throw new Error(`${to}: ${response.status} ${await response.text()}`)
    return response
  }

  const secretFile = join(directory, "secret")
  writeFileSync(secretFile, SECRET, { mode: 0o600 })
  const redirectUri = `http://127.0.0.1:${await freePort()}/callback`
  const admin = await logged({ username: "admin", password: "password" })
  await asked(admin, "POST", "/api/mod/plugin/", {
    module: "oidc",
    name: "oidc",
    display_name: "OpenID Connect",
    parameters: { ...PLUGIN, iss: `${front.origin}/api/oidc` },
  })
  await asked(admin, "POST", "/api/user/", { ...PERSON, scope: ["g_profile", "openid"] })
  await asked(admin, "POST", "/api/client/", {
    client_id: CLIENT,
    scope: [],
    confidential: true,
    password: SECRET,
    token_endpoint_auth_method: ["client_secret_basic"],
    redirect_uri: [redirectUri],
    authorization_type: ["code", "refresh_token"],
  })

  front.serve(async (request) => {
    const url = new URL(request.url)
    if (url.pathname !== "/login.html") return passed(request, backend)
    const cookie = await logged(PERSON)
    await asked(cookie, "PUT", `/api/auth/grant/${CLIENT}`, { scope: "openid" })
    const headers = new Headers({ "set-cookie": cookie })
    headers.set("location", `${url.searchParams.get("callback_url")}&g_continue`)
    return new Response(null, { status: 302, headers })
  })
  const live = database.prepare(
    "SELECT count(*) AS n FROM gpo_refresh_token WHERE gpor_enabled = 1",
  )
  return {
    front,
    issuer: `${front.origin}/api/oidc`,
    clientId: CLIENT,
    init: ["--client-secret-file", secretFile],
    login: ["--redirect-uri", redirectUri],
    logins: async () => Number(live.get()?.["n"]),
    close: async () => {
      database.close()
      await ended(child)
      await removeFolder(directory)
    },
  }
}

function configuration(origin: string, port: number, directory: string): string {
  const modules = join(ROOT, "usr/lib/glewlwyd")
  return `
port=${port}
bind_address="127.0.0.1"
external_url="${origin}"
login_url="login.html"
api_prefix="api"
static_files_path="${join(ROOT, "usr/share/glewlwyd/webapp")}"
log_mode="console"
log_level="ERROR"
cookie_domain="127.0.0.1"
cookie_secure=0
session_expiration=86400
session_key="GLEWLWYD2_SESSION_ID"
admin_scope="g_admin"
profile_scope="g_profile"
user_module_path="${modules}/user"
user_middleware_module_path="${directory}"
client_module_path="${modules}/client"
user_auth_scheme_module_path="${modules}/scheme"
plugin_module_path="${modules}/plugin"
hash_algorithm="SHA512"
database = { type = "sqlite3"; path = "${directory}/glewlwyd.db"; };
`
}

async function ended(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null) return
  child.kill("SIGTERM")
  await once(child, "exit")
}
