/**
 * Brings another machine into the login over SSH: copies quorate there if it has none, and has it
 * join. Uses the user's own `ssh`, with its keys, settings and questions. The ticket goes through
 * stdin, so no log or list of processes shows it.
 */

import { execFile, spawn } from "node:child_process"
import { createHash, randomInt } from "node:crypto"
import { once } from "node:events"
import { createReadStream, mkdtempSync, rmSync } from "node:fs"
import { isIP } from "node:net"
import { tmpdir } from "node:os"
import { basename, dirname, join } from "node:path"
import { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import { pipeline } from "node:stream/promises"
import { promisify } from "node:util"

import { errorCodeOrNull } from "#base/errors"
import { isQuorateExecutable } from "#internal/io/machine/child-program"
import { loginsDirectory } from "#internal/io/machine/profile"
import type { Context } from "../../context.ts"
import { cliUsageError } from "../../failure.ts"
import { readExecutablePlatform } from "./executable-platform.ts"

// Commands for `sh` on the other machine. The user's own shell there gets them in single quotes.
// Every shell passes such a text on unchanged, as long as it contains no single quotes, backslashes
// or line breaks.
const PATH = "PATH=$PATH:$HOME/.local/bin; "
const LOOK = `${PATH}echo "quorate-host|$(uname -s) $(uname -m)|$(command -v quorate)"`
const copy = (sha256: string): string =>
  'umask 022; mkdir -p "$HOME/.local/bin" && cd "$HOME/.local/bin" && f=$(mktemp .quorate-XXXXXX) || exit 1; ' +
  'trap "rm -f $f" EXIT; cat > $f || exit 1; ' +
  "s=$( (sha256sum $f || shasum -a 256 $f || openssl dgst -sha256 -r $f) 2> /dev/null | cut -c1-64); " +
  `[ "$s" = ${sha256} ] || exit 3; chmod 755 $f; ./$f --version > /dev/null || exit 4; mv $f quorate`
const COPY_PROBLEMS: Readonly<Record<number, string>> = {
  3: "the copy's checksum is wrong, so it was deleted and never started",
  4: "quorate doesn't start there, so the copy was deleted",
}

const BY_HAND =
  "install quorate there yourself, then run `quorate invite` here and `quorate up` there"
const NEEDS_PROGRAM =
  "this quorate needs Node, so it can't be copied. Specify the standalone executable: --program FILE"
const OTHER_PROGRAM = "specify an executable for that system: --program FILE"
/** `ssh` ends with this code when it can't connect. It has printed why. */
const NO_CONNECTION = 255
/** The range in which members choose their ports, below those of outgoing connections. */
const PORTS = [20_000, 32_000] as const

export class SshHost {
  readonly #context: Context
  readonly #host: string
  /**
   * Holds the socket of a connection that all steps share, so that the user types a password only
   * once.
   */
  readonly #directory: string

  constructor(context: Context, host: string) {
    if (!/^[^\s-]\S*$/.test(host)) throw cliUsageError("--ssh must be a destination, as for `ssh`")
    this.#context = context
    this.#host = host
    this.#directory = mkdtempSync(join(tmpdir(), "quorate-ssh-"))
  }

  /**
   * Makes sure that the machine has quorate.
   *
   * @param program - the executable to copy, if the user named one.
   */
  async prepare(program: string | undefined): Promise<void> {
    const { output } = this.#context
    const { stdout } = await this.#run(LOOK, null)
    const [, there = "", installed = ""] = /^quorate-host\|(.*)\|(.*)$/m.exec(stdout) ?? []
    if (there === "") throw cliUsageError(`${this.#host} has no POSIX shell`, BY_HAND)
    if (installed !== "") return output.note(`${this.#host} has quorate already (${installed})`)
    const file = program ?? (isQuorateExecutable() ? process.execPath : null)
    if (file === null) throw cliUsageError(`${this.#host} has no quorate`, NEEDS_PROGRAM)
    const own = readExecutablePlatform(file)
    if (own === null) throw cliUsageError(`--program: ${file} is not a quorate executable`)
    if (own !== there)
      throw cliUsageError(`${file} is for ${own}, and ${this.#host} is ${there}`, OTHER_PROGRAM)
    output.note(`copying quorate to ${this.#host}`)
    const hash = createHash("sha256")
    await pipeline(createReadStream(file), hash)
    const { code } = await this.#run(copy(hash.digest("hex")), createReadStream(file), ["-C"])
    if (code !== 0) {
      const problem = COPY_PROBLEMS[code ?? 0] ?? "the file can't be written there"
      throw cliUsageError(`${this.#host}: ${problem}`, BY_HAND)
    }
    output.note(`${this.#host} has quorate now: ~/.local/bin/quorate`)
  }

  /**
   * Returns the host that `ssh` connects to, with a random port, in case the machine can't reach
   * this one. Returns undefined if the host says nothing about where the machine is, as with a
   * forwarded port.
   */
  async addressToDial(): Promise<string | undefined> {
    const { signal } = this.#context
    const settings = await promisify(execFile)("ssh", ["-G", "--", this.#host], { signal }).catch(
      () => null,
    )
    const [, name] = /^hostname (\S+)/m.exec(settings?.stdout ?? "") ?? []
    if (name === undefined || /^(?:localhost$|127\.|::1$)/.test(name)) return undefined
    if (isIP(name) === 6) return name.includes("%") ? undefined : `[${name}]:${randomInt(...PORTS)}`
    return /^[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?$/i.test(name)
      ? `${name}:${randomInt(...PORTS)}`
      : undefined
  }

  /** Has the machine join, and keep running. The login gets the same name there. */
  async join(ticket: string): Promise<void> {
    const { profile } = this.#context
    const isNamed = dirname(profile) === loginsDirectory()
    const login = isNamed ? `--account ${basename(profile)} ` : ""
    const command = `${PATH}exec quorate ${login}up -`
    const { code, stdout } = await this.#run(command, Readable.from([`${ticket}\n`]))
    for (const line of stdout.trimEnd().split("\n")) this.#context.output.note(`  ${line}`)
    if (code !== 0) {
      throw cliUsageError(
        `${this.#host} did not join`,
        "quorate printed the reason there; see above",
      )
    }
  }

  close(): void {
    const forget = (): void => rmSync(this.#directory, { recursive: true, force: true })
    if (process.platform === "win32") return forget()
    spawn("ssh", [...this.#shared(), "-O", "exit", "--", this.#host], { stdio: "ignore" })
      .on("error", () => {})
      .on("close", forget)
  }

  /** Windows' own `ssh` can't share a connection. */
  #shared(): readonly string[] {
    if (process.platform === "win32") return []
    const socket = join(this.#directory, "socket")
    return ["-o", "ControlMaster=auto", "-o", `ControlPath=${socket}`, "-o", "ControlPersist=60"]
  }

  async #run(
    command: string,
    input: Readable | null,
    options: string[] = [],
  ): Promise<{ readonly code: number | null; readonly stdout: string }> {
    const { signal } = this.#context
    const args = [...this.#shared(), ...options, "-T", "--", this.#host, `exec sh -c '${command}'`]
    const child = spawn("ssh", args, { stdio: ["pipe", "pipe", "inherit"], signal })
    const ended = once(child, "close") as Promise<[number | null]>
    try {
      // The command there may end before it has read all of its input. Its exit code says more than
      // the error that this causes here.
      const sent = input === null ? child.stdin.end() : pipeline(input, child.stdin).catch(() => {})
      const [stdout, [code]] = await Promise.all([text(child.stdout), ended, sent])
      if (code === NO_CONNECTION)
        throw cliUsageError(`ssh cannot connect to ${this.#host}`, "see above")
      return { code, stdout }
    } catch (error) {
      signal.throwIfAborted()
      if (errorCodeOrNull(error) === "ENOENT")
        throw cliUsageError("`ssh` is not installed on this machine", BY_HAND)
      throw error
    }
  }
}
