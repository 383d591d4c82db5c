/**
 * Where the login for one remote server and account is kept. It is a folder with a profile, the
 * server's record, and the state of a login in progress. All programs that name the server in the
 * same way share it.
 */

import { hash } from "node:crypto"
import { mkdirSync, readdirSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"

import { tryOrNull } from "#base/errors"
import { shownUrl } from "#base/shown-url"
import { removeFile, removeTree } from "#files/remove"
import { isJsonObject, type JsonObject, parseJson } from "#oauth/json"
import { fileVersion } from "#files/file-version"
import { writeDurably } from "#files/change-file"
import { defaultProfileDirectory } from "#profile"
import type { RedirectChoice, RemoteName } from "./remote-name.ts"

/** What this machine knows about the server and its login. Only its URLs may contain secrets. */
export interface RemoteRecord {
  readonly url: string
  readonly account: string | null
  /** The name of the profile's folder. */
  readonly profile: string
  /** The authorization server that the login was made at. No other server ever gets its tokens. */
  readonly issuer: string
  readonly clientId: string
  /** When the client's registration ends, in epoch ms, or null if it never ends. */
  readonly clientEndsAt: number | null
  /** All scopes that were requested so far. */
  readonly scopes: readonly string[]
  /** How the user named the login. The program that renews it needs this. Older records lack it. */
  readonly asked?: RedirectChoice | undefined
}

/** The login that the user is asked for, or the last one that ended. */
export interface LoginProgress {
  /** The process that waits for the user. */
  readonly pid: number
  /** When this was written, in epoch ms. */
  readonly at: number
  /** What the user has to do, in one line, or null if there is nothing to do yet. */
  readonly task: string | null
  /** The login page, if the task is to log in there. */
  readonly page?: string | undefined
  /**
   * `declined` if the user rejected, or did nothing for too long. Null if the login is in progress,
   * provided that the process still exists.
   */
  readonly end: "done" | "declined" | "failed" | null
  /** Why there is no login. */
  readonly reason: string | null
}

export class LoginFolder {
  readonly directory: string

  constructor(directory: string) {
    this.directory = directory
  }

  /** Held by the one process that logs in. */
  get lock(): string {
    return join(this.directory, "login.lock")
  }

  get recordFile(): string {
    return join(this.directory, "server.json")
  }

  profile(name: string): string {
    return join(this.directory, name)
  }

  /** Returns a folder for another login, with another client or at another authorization server. */
  nextProfile(): string {
    return String(Math.max(0, ...this.profiles().map(Number)) + 1)
  }

  /** Returns the names of all profiles here. At most one of them is in use. */
  profiles(): readonly string[] {
    return readdirSync(this.directory).filter((name) => /^\d+$/.test(name))
  }

  /** Returns null if there was no login here. */
  record(): RemoteRecord | null {
    return this.read("server.json") as RemoteRecord | null
  }

  /** Returns a text that changes with each login and each join. */
  recordVersion(): string {
    return fileVersion(this.recordFile)
  }

  writeRecord(record: RemoteRecord): void {
    this.write("server.json", record)
  }

  progress(): LoginProgress | null {
    return this.read("login.json") as LoginProgress | null
  }

  writeProgress(news: Partial<LoginProgress>): void {
    const nothing = { task: null, end: null, reason: null }
    this.write("login.json", { pid: process.pid, at: Date.now(), ...nothing, ...news })
  }

  /**
   * Records a process that was just started to log in. The process can't do that early enough
   * itself, and other programs would start a second one.
   */
  recordProcess(pid: number | undefined): void {
    if (pid === undefined) return
    this.create()
    this.writeProgress({ pid })
  }

  /**
   * Returns a text that changes whenever a program has refreshed, logged in or logged out. Reading
   * the login each time would take a hundred times as long.
   */
  version(): string {
    const profile = this.profile(this.record()?.profile ?? "")
    return fileVersion(
      this.recordFile,
      join(this.directory, "token.json"),
      join(profile, "state.db"),
      join(profile, "state.db-wal"),
    )
  }

  create(): void {
    mkdirSync(this.directory, { recursive: true, mode: 0o700 })
  }

  removeFile(name: string): void {
    removeFile(join(this.directory, name))
  }

  remove(): void {
    removeTree(this.directory)
  }

  /** Returns null if the file is missing or damaged. */
  read(name: string): JsonObject | null {
    const content = parseJson(
      tryOrNull(() => readFileSync(join(this.directory, name), "utf8")) ?? "",
    )
    return isJsonObject(content) ? content : null
  }

  /**
   * Replaces the file in one step. Only this user can read it, because others could use up a login
   * with its link.
   */
  write(name: string, content: object): void {
    writeDurably(join(this.directory, name), `${JSON.stringify(content)}\n`)
  }
}

/** Lies beside the default profile, for instance `$XDG_STATE_HOME/quorate-mcp`. */
export function remotesDirectory(): string {
  return join(dirname(defaultProfileDirectory()), "quorate-mcp")
}

/** The name is short, because the path of a socket must fit into 103 bytes on macOS. */
export function loginFolderFor(name: RemoteName): LoginFolder {
  const { account = null, client, parameters = {}, resource = "", url } = name
  const named = [url, account, resource, client?.clientId ?? null, Object.entries(parameters)]
  const digest = hash("sha256", JSON.stringify(named), "hex").slice(0, 10)
  const host = new URL(url).hostname.replaceAll(/[^a-z0-9.-]/g, "").slice(0, 24)
  return new LoginFolder(join(remotesDirectory(), `${host}-${digest}`))
}

/** A login that this machine has for a remote server. */
export interface RemoteLogin {
  /**
   * The name that users know the login by: the server's URL, followed by the account if there is a
   * second one.
   */
  readonly name: string
  /** The name for output, without the parts of the URL that may be secret. */
  readonly shownName: string
  readonly profile: string
  readonly folder: LoginFolder
  readonly record: RemoteRecord
  /** How the user named it. The program that renews the login needs this. */
  readonly asked: RedirectChoice
}

export function remoteLogins(): readonly RemoteLogin[] {
  const names = tryOrNull(() => readdirSync(remotesDirectory())) ?? []
  return names.toSorted().flatMap((directory) => {
    const folder = new LoginFolder(join(remotesDirectory(), directory))
    const record = folder.record()
    if (record === null) return []
    const { account, url } = record
    const suffix = account === null ? "" : ` ${account}`
    const names = { name: url + suffix, shownName: shownUrl(url) + suffix }
    const asked = { ...record.asked, url, account: account ?? undefined }
    return [{ ...names, profile: folder.profile(record.profile), folder, record, asked }]
  })
}
