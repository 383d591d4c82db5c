/**
 * Authorization servers from Debian packages. For each, a script in this folder sets up the server
 * in an empty folder and serves it on loopback.
 */

import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readdirSync, readFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { vi } from "vitest"

import { freePort } from "../../../cluster/free-port.ts"
import type { JsonObject } from "../../process/cli/quorate.ts"
import { Front, type OtherServer, passed } from "../../process/others/front.ts"
import { removeFolder } from "../../helpers/folders.ts"

type Setup = Pick<OtherServer, "init" | "login" | "person"> & {
  readonly run: readonly [program: string, script: string]
  /** The path of the issuer. */
  readonly path?: string
  /** The path of an API that tells what a token may do. */
  readonly api?: string
  /** Returns how many logins in this folder's store can still be refreshed. */
  readonly live: (folder: string) => number
}

const SETUPS = {
  "Django OAuth Toolkit": (): Setup => ({
    // The first Python on the path may be another one, which doesn't have Debian's packages.
    run: ["/usr/bin/python3", "django-toolkit.py"],
    path: "/o",
    init: ["--scope", "read write"],
    person: { username: "ada", password: "correct horse" },
    live: rowsOf("oauth2_provider_refreshtoken WHERE revoked IS NULL"),
  }),
  Doorkeeper: (): Setup => ({
    run: ["/usr/bin/ruby", "doorkeeper.rb"],
    init: ["--scope", "read write"],
    // A refresh token can still be used until the access token after it was used.
    live: rowsOf(
      "oauth_access_tokens WHERE revoked_at IS NULL AND refresh_token NOT IN (SELECT previous_refresh_token FROM oauth_access_tokens)",
    ),
  }),
  "LemonLDAP::NG": (redirectUri: string): Setup => ({
    run: ["/usr/bin/perl", "lemonldap.pl"],
    init: ["--scope", "openid profile"],
    login: ["--redirect-uri", redirectUri],
    person: { user: "dwho", password: "dwho" },
    api: "/oauth2/userinfo",
    live: (folder) =>
      readdirSync(folder)
        .filter((name) => /^[0-9a-f]+$/.test(name))
        .filter((name) => readFileSync(join(folder, name), "utf8").includes('"refresh_token"'))
        .length,
  }),
}

export type DebianServer = OtherServer & {
  /** Returns what the server's API answers to this output of `quorate token --json`. */
  readonly allowed: (token: JsonObject) => Promise<string>
}

export const DEBIAN_SERVERS = Object.keys(SETUPS) as readonly (keyof typeof SETUPS)[]

export async function startDebianServer(name: keyof typeof SETUPS): Promise<DebianServer> {
  const front = await Front.open()
  const { host, origin } = new URL(front.origin)
  const port = String(await freePort())
  const redirectUri = `http://127.0.0.1:${await freePort()}/callback`
  const folder = mkdtempSync(join(tmpdir(), "quorate-server-"))
  const { api = "/api", live, path = "", run, ...options } = SETUPS[name](redirectUri)
  const [program, script] = run
  const args = [join(import.meta.dirname, script), origin, port, folder, redirectUri]
  const child = spawn(program, args, {
    env: { HOME: folder, PATH: "/usr/bin:/bin", LANG: "C.UTF-8" },
  })
  let printed = ""
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => (printed += text))
  }
  const ended = once(child, "close")
  const backend = `http://127.0.0.1:${port}`
  const failed = ended.then(() => Promise.reject(new Error(`${name} does not start: ${printed}`)))
  await Promise.race([vi.waitFor(() => fetch(backend)), failed])
  front.serve(async (request) => {
    request.headers.set("x-forwarded-host", host)
    return passed(request, backend)
  })
  return {
    ...options,
    cookies: new Map(),
    front,
    issuer: origin + path,
    clientId: "quorate",
    allowed: async ({ access_token: token }) => {
      const headers = { authorization: `Bearer ${String(token)}` }
      return (await fetch(backend + api, { headers })).text()
    },
    logins: async () => live(folder),
    close: async () => {
      child.kill()
      await failed.catch(() => undefined)
      await removeFolder(folder)
    },
  }
}

function rowsOf(rows: string): (folder: string) => number {
  return (folder) => {
    const database = new DatabaseSync(join(folder, "store.sqlite"), { readOnly: true })
    try {
      return Number(database.prepare(`SELECT count(*) AS n FROM ${rows}`).get()?.["n"])
    } finally {
      database.close()
    }
  }
}
