/**
 * Brings another machine into the login over SSH: copies quorate there if it finds none, and has it
 * join. Uses the user's own `ssh`, with its keys, settings and questions. The ticket goes through
 * stdin, so no log or list of processes shows it.
 */

import { spawn } from "node:child_process"
import { createHash } from "node:crypto"
import { once } from "node:events"
import { createReadStream, mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, dirname, join } from "node:path"
import { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import { pipeline } from "node:stream/promises"

import { errorCodeOrNull } from "#base/errors"
import { withUrlAdvice } from "#base/shown-url"
import { removeTree } from "#files/remove"
import { remoteLogins } from "#mcp/folders"
import { isQuorateExecutable } from "#system/child-program"
import { defaultProfileDirectory, loginsDirectory } from "#profile"
import type { Context } from "../../context.ts"
import { cliUsageError } from "../../failure.ts"
import { MCP_URL_PLACE, mcpLoginCommandText } from "../../mcp-arguments.ts"
import { readExecutablePlatform } from "./executable-platform.ts"
import { type SshRoute, tunnelOptions } from "./ssh-route.ts"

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
/** A version manager such as nvm often sets the PATH only for interactive shells. */
const NOT_IN_PATH =
  "if it is installed there, for example with nvm, add its folder to the PATH at the top of the shell's startup file, such as ~/.bashrc. " +
  "Otherwise install it there, or specify the standalone executable, which can be copied: --program FILE"
const NO_SSH =
  "install OpenSSH, or add it to the PATH. Or run `quorate invite` here and `quorate up` there"
const OTHER_PROGRAM = "specify an executable for that system: --program FILE"
/** `ssh` ends with this code when it can't connect. It has printed why. */
const NO_CONNECTION = 255

/** `up` can't fill the login of an MCP server. It would fill the machine's default login. */
function refuseMcpLogin(profile: string): void {
  const login = remoteLogins().find((one) => one.profile === profile)
  if (login === undefined) return
  const { account, url } = login.asked
  throw cliUsageError(
    "--ssh can't share the login of an MCP server",
    withUrlAdvice(`run: ${mcpLoginCommandText("invite", { account, url })}`, MCP_URL_PLACE.stored),
  )
}

export class SshHost {
  /** The destination, as the user has given it. */
  readonly name: string
  readonly #context: Context
  /**
   * Holds the socket of a connection that all steps share, so that the user types a password only
   * once.
   */
  readonly #directory: string

  constructor(context: Context, host: string) {
    if (!/^[^\s-]\S*$/.test(host)) throw cliUsageError("--ssh must be a destination, as for `ssh`")
    refuseMcpLogin(context.profile)
    this.#context = context
    this.name = host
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
    if (there === "")
      throw cliUsageError(`${this.name} didn't run a command in a POSIX shell`, BY_HAND)
    if (installed !== "") return output.note(`${this.name} has quorate already (${installed})`)
    const file = program ?? (isQuorateExecutable() ? process.execPath : null)
    if (file === null)
      throw cliUsageError(
        `quorate isn't in the PATH that SSH commands get on ${this.name}`,
        NOT_IN_PATH,
      )
    const own = readExecutablePlatform(file)
    if (own === null) throw cliUsageError(`--program: ${file} is not a quorate executable`)
    if (own !== there)
      throw cliUsageError(`${file} is for ${own}, and ${this.name} is ${there}`, OTHER_PROGRAM)
    output.note(`copying quorate to ${this.name}`)
    const hash = createHash("sha256")
    await pipeline(createReadStream(file), hash)
    const { code } = await this.#run(copy(hash.digest("hex")), createReadStream(file), ["-C"])
    if (code !== 0) {
      const problem = COPY_PROBLEMS[code ?? 0] ?? "the file can't be written there"
      throw cliUsageError(`${this.name}: ${problem}`, BY_HAND)
    }
    output.note(`${this.name} has quorate now: ~/.local/bin/quorate`)
  }

  /** Has the machine join, and keep running. The login gets the same name there. */
  async join(ticket: string, route: SshRoute | undefined): Promise<void> {
    const { output, profile } = this.#context
    if (dirname(profile) !== loginsDirectory() && profile !== defaultProfileDirectory())
      output.note(`the login in ${profile} has no name, so it becomes the default login there`)
    const command = `${PATH}exec ${this.#quorate()} up -`
    if (await this.#runAndShow(command, ticket, tunnelOptions(route))) return
    const forwarding =
      route?.tunnel === undefined
        ? ""
        : ". If only SSH is open there, its server has to allow TCP forwarding (AllowTcpForwarding)"
    const hint = `quorate printed the reason there; see above${forwarding}`
    throw cliUsageError(`${this.name} did not join`, hint)
  }

  /** The URL may contain a token, so it goes through stdin like the ticket. */
  async setUpWitness(url: string, vote: boolean = false): Promise<void> {
    const { output } = this.#context
    output.note(`setting up the storage witness on ${this.name}`)
    const command = `${PATH}exec ${this.#quorate()} witness${vote ? " --vote" : ""} -`
    if (await this.#runAndShow(command, url)) return output.note("both devices have the URL now")
    throw cliUsageError(
      `${this.name} can't use the storage witness yet`,
      "correct what quorate has printed above. Then run `quorate witness -` there, and enter the URL",
    )
  }

  /** Ends the shared connection with its tunnel. A later step opens a new one. */
  async disconnect(): Promise<void> {
    if (process.platform === "win32") return
    const child = spawn("ssh", [...this.#shared(), "-O", "exit", "--", this.name], {
      stdio: "ignore",
    })
    await once(child, "close").catch(() => {})
  }

  async close(): Promise<void> {
    await this.disconnect()
    removeTree(this.#directory)
  }

  #quorate(): string {
    const { profile } = this.#context
    const isNamed = dirname(profile) === loginsDirectory()
    return isNamed ? `quorate --account ${basename(profile)}` : "quorate"
  }

  /** @returns true if the command has succeeded. */
  async #runAndShow(command: string, line: string, options?: readonly string[]): Promise<boolean> {
    const { code, stdout } = await this.#run(command, Readable.from([`${line}\n`]), options)
    for (const said of stdout.trimEnd().split("\n")) this.#context.output.note(`  ${said}`)
    return code === 0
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
    options: readonly string[] = [],
  ): Promise<{ readonly code: number | null; readonly stdout: string }> {
    const { signal } = this.#context
    const args = [...this.#shared(), ...options, "-T", "--", this.name, `exec sh -c '${command}'`]
    const child = spawn("ssh", args, { stdio: ["pipe", "pipe", "inherit"], signal })
    const ended = once(child, "close") as Promise<[number | null]>
    try {
      // The command there may end before it has read all of its input. Its exit code says more than
      // the error that this causes here.
      const sent = input === null ? child.stdin.end() : pipeline(input, child.stdin).catch(() => {})
      const [stdout, [code]] = await Promise.all([text(child.stdout), ended, sent])
      if (code === NO_CONNECTION)
        throw cliUsageError(`ssh cannot connect to ${this.name}`, "see above")
      return { code, stdout }
    } catch (error) {
      signal.throwIfAborted()
      if (errorCodeOrNull(error) === "ENOENT")
        throw cliUsageError("`ssh` isn't in the PATH of this command", NO_SSH)
      throw error
    }
  }
}
