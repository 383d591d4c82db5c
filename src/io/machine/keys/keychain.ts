/**
 * Keeps the profile's 32-byte key in a keychain with the help of another program. Our own program
 * asks the operating system: the login keychain on macOS, the Credential Manager on Windows, the
 * Secret Service on Linux. An application can name another program. Both speak the protocol of
 * Docker's credential helpers: `get` and `store`, with JSON on stdin and stdout. This file decides
 * how long the program may take, and what its errors mean. `profile-key.ts` decides which program
 * is used.
 *
 * The keychain is asked by a separate process, because a bus that accepts a call and never answers
 * would block this process in native code permanently.
 */

import { spawn } from "node:child_process"
import { existsSync } from "node:fs"
import { delimiter, dirname } from "node:path"

import { tryOrNull, type QuorateError, quote, storeError } from "../../../core/base/errors.ts"
import type { UserPromptOptions } from "../../../core/ports/key-holder.ts"
import { homeDirectory } from "../home.ts"
import { isWindows } from "../windows/access.ts"
import { awaitKeychainResponse, isKeychainLockedMessage, waitLimitMs } from "./key-wait.ts"
import {
  runAsNodeArguments,
  currentExecutable,
  isElectron,
  siblingProgramArgument,
} from "../child-program.ts"
import { LOADER_VARIABLES, pickVariables } from "../child-environment.ts"

/** What the program answers, with exit code 1, if the keychain doesn't have the key. */
export const NOT_FOUND = "credentials not found in native keychain"

/**
 * How long an answer may take if this process can't ask the user, in ms. A bus may accept the call
 * and never answer.
 */
const KEYCHAIN_MS = 3_000
/**
 * The same limit for an application's own program, in ms. It is longer, because that program may
 * start another one.
 */
const HELPER_MS = 30_000
/** How long to keep reading a program's output after it has ended, in ms. */
const LAST_WORDS_MS = 250
const ANSWER_MAX = 65_536

/**
 * The beginning of a key's name. Docker's protocol names each secret by a URL, and some programs
 * require a host in it.
 */
const ADDRESS = "https://quorate.invalid/"

/**
 * The variables that the program gets. It uses them to find the user's keychain, and on Windows
 * some are indispensable. None of them can contain a secret or a program. All processes of the
 * profile pass the same variables. If they passed different ones, a program that works at `init`
 * could fail when a refresh worker starts the primary process.
 */
const PASSED = [
  "DBUS_SESSION_BUS_ADDRESS",
  "XDG_RUNTIME_DIR",
  "HOME",
  "DISPLAY",
  "WAYLAND_DISPLAY",
  "XAUTHORITY",
  "NODE_COMPILE_CACHE",
  "SystemRoot",
  "USERPROFILE",
  "APPDATA",
  "LOCALAPPDATA",
  "TEMP",
  "TMP",
  "TMPDIR",
] as const
const PATHS = ["/usr/local/bin", "/opt/homebrew/bin", "/usr/bin", "/bin"]

/** The program that keeps a key, and the key's name. */
export interface KeptKey {
  /** 32 hexadecimal digits. */
  readonly account: string
  /** The absolute path of the application's own program, or null for the keychain. */
  readonly helper: string | null
}

/**
 * Reads a key.
 *
 * @throws QuorateError `KEYCHAIN_LOCKED` if the keychain is locked or doesn't answer;
 *   `KEYCHAIN_UNAVAILABLE` if there is no keychain or it doesn't have this key; the signal's
 *   reason.
 */
export async function readKeychain(
  { account, helper }: KeptKey,
  person: UserPromptOptions,
): Promise<Uint8Array> {
  const answer = await askKeychainProgram(helper, "get", `${ADDRESS}${account}\n`, person)
  if (answer === null) throw keychainUnavailable(helper, "it doesn't have the key of this profile")
  const { Secret } = tryOrNull<{ readonly Secret?: unknown }>(() => JSON.parse(answer)) ?? {}
  if (typeof Secret === "string" && /^[0-9a-f]{64}$/.test(Secret)) return Buffer.from(Secret, "hex")
  throw keychainUnavailable(helper, "its response doesn't contain a key")
}

/** Stores `key`, and reads it back. @throws like {@link readKeychain}. */
export async function writeKeychain(
  kept: KeptKey,
  key: Uint8Array,
  person: UserPromptOptions,
): Promise<void> {
  const { account, helper } = kept
  const Secret = Buffer.from(key).toString("hex")
  const entry = { ServerURL: `${ADDRESS}${account}`, Username: "quorate", Secret }
  await askKeychainProgram(helper, "store", JSON.stringify(entry), person)
  if (!Buffer.from(key).equals(await readKeychain(kept, person))) {
    throw keychainUnavailable(helper, "it returned a different key than it was given")
  }
}

interface ProgramResult {
  readonly output: string
  readonly code: number | null
}

/** Returns the program's response, or null if the keychain doesn't have the key. */
async function askKeychainProgram(
  helper: string | null,
  verb: "get" | "store",
  input: string,
  person: UserPromptOptions,
): Promise<string | null> {
  const command = helper === null ? ownProgram(verb) : [helper, verb]
  const limitMs = waitLimitMs(helper === null ? KEYCHAIN_MS : HELPER_MS)
  const stop = new AbortController()
  // The keychain of Windows never asks the user, so a late answer means that the machine is slow.
  const isAsked = helper !== null || !isWindows()
  let outcome: ProgramResult | null
  try {
    const answer = run(command, input, helper, stop.signal)
    outcome = await awaitKeychainResponse(
      answer,
      limitMs,
      isAsked ? person : { signal: person.signal },
    )
  } finally {
    stop.abort()
  }
  // The keychain exists, and may be asking the user for the password.
  if (outcome === null) throw keychainLocked(helper, `no response within ${limitMs / 1_000} s`)
  const { code, output } = outcome
  if (code === null) throw keychainLocked(helper, "it was terminated before it responded")
  if (code === 0) return output
  if (output.includes(NOT_FOUND)) return null
  const missing = `${isElectron() ? "Electron's fuse runAsNode is off, or " : ""}@napi-rs/keyring does not run here`
  const why = output.trim() || (helper === null ? missing : `exit code ${code}`)
  throw isKeychainLockedMessage(why)
    ? keychainLocked(helper, why)
    : keychainUnavailable(helper, why)
}

/** @throws QuorateError `KEYCHAIN_UNAVAILABLE` if the program doesn't start, or writes too much. */
function run(
  [program = "", ...args]: readonly string[],
  input: string,
  helper: string | null,
  stop: AbortSignal,
): Promise<ProgramResult> {
  return new Promise((resolve, reject) => {
    const fail = (why: string): void => reject(keychainUnavailable(helper, why))
    const child = spawn(program, args, {
      env: environment(helper),
      cwd: "/",
      windowsHide: true,
      stdio: ["pipe", "pipe", "ignore"],
    })
    stop.addEventListener("abort", () => child.kill("SIGKILL"), { once: true })
    let output = ""
    child.on("error", (error: NodeJS.ErrnoException) =>
      fail(`it cannot be started (${error.code ?? "unknown"})`),
    )
    // If this process has run out of file descriptors, the streams are missing, although the types
    // don't say so.
    if ((child.stdout as unknown) === undefined) return
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      output += text
      if (output.length <= ANSWER_MAX) return
      // Stop reading at once, because a program that the helper has started may continue to write.
      child.stdout.destroy()
      child.kill("SIGKILL")
      fail("its response is too long")
    })
    child.on("close", (code) => resolve({ output, code }))
    // A program that the helper has started may continue to run, as gpg's agent does. It would keep
    // stdout open.
    child.on("exit", () => {
      const lastWords = setTimeout(() => child.stdout.destroy(), LAST_WORDS_MS)
      child.on("close", () => clearTimeout(lastWords))
    })
    // Ignore this error. A program that fails to load ends before it reads its input.
    child.stdin.on("error", () => {})
    child.stdin.end(input)
  })
}

/** Says whether the system's keychain asks the user before a program gets the key. */
export function keychainAsks(): string {
  if (isWindows()) return "every program of this user can read it without a prompt"
  return process.platform === "darwin"
    ? "macOS prompts you when a program other than the one that " +
        "created the key reads it, also after an update of Node"
    : "you are asked while the keychain is locked"
}

/**
 * @throws QuorateError in a bundle, because the program isn't there, and on a Linux machine without
 *   a session bus, because such a machine has no keychain.
 */
function ownProgram(verb: string): readonly string[] {
  const path = siblingProgramArgument(import.meta.url, "keychain-program")
  if (path === null)
    throw keychainUnavailable(null, "this build doesn't contain the program that reads it")
  if (process.platform === "linux" && sessionBus() === null)
    throw keychainUnavailable(null, "no session bus")
  return [currentExecutable(), ...runAsNodeArguments([path, verb])]
}

function environment(helper: string | null): Readonly<Record<string, string>> {
  const { env } = process
  const bus = process.platform === "linux" ? sessionBus() : null
  const path = isWindows() ? env["PATH"] : [dirname(process.execPath), ...PATHS].join(delimiter)
  return {
    HOME: homeDirectory() ?? "/",
    ...pickVariables(env, helper === null ? [...PASSED, ...LOADER_VARIABLES] : PASSED),
    ...(bus === null ? {} : { DBUS_SESSION_BUS_ADDRESS: bus }),
    ...(helper === null || path === undefined ? {} : { PATH: path }),
    // Our own program runs in Electron's executable, which has to work as Node.
    ...(helper === null && isElectron() ? { ELECTRON_RUN_AS_NODE: "1" } : {}),
  }
}

/**
 * Returns the address of the session bus. Processes outside the user's session find it in the usual
 * place of systemd.
 */
function sessionBus(): string | null {
  const { env } = process
  const address = env["DBUS_SESSION_BUS_ADDRESS"]
  if (address) return address
  const path = `${env["XDG_RUNTIME_DIR"] || `/run/user/${process.getuid?.()}`}/bus`
  return existsSync(path) ? `unix:path=${path}` : null
}

function keychainLocked(helper: string | null, why: string): QuorateError {
  const message = `${helper ?? "the keychain"} can't be unlocked: ${quote(why)}`
  return storeError(
    "KEYCHAIN_LOCKED",
    message,
    helper === null
      ? 'Unlock it and try again. A new profile can use a key file instead (`key: "file"`).'
      : "Unlock the key store that holds the profile's key, and try again.",
  )
}

function keychainUnavailable(helper: string | null, why: string): QuorateError {
  const message = `${helper ?? "the keychain"} cannot be used: ${quote(why)}`
  return storeError(
    "KEYCHAIN_UNAVAILABLE",
    message,
    helper === null
      ? 'Run this where the keychain is available. Elsewhere, create a new profile with `key: "file"`.'
      : "This program stores the profile's key. It must support `get` " +
          "and `store`, as Docker's credential helpers do.",
  )
}
