/**
 * Runs the command in the test's own process, because starting a process would take several times
 * as long. A process has only one set of streams and one environment, so the commands run one after
 * another.
 */

import { PassThrough, Writable } from "node:stream"

import { onTestFinished } from "vitest"

import { programOf } from "../../../cluster/programs.ts"
import { start } from "../../../packages/cli/src/start.ts"

/** How a command ended, and what it printed. */
export interface CommandResult {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** A command that runs here, and what it has printed so far. */
export interface RunningHere {
  readonly stdout: () => string
  readonly stderr: () => string
  /** Resolves even if the command fails. */
  readonly ended: Promise<CommandResult>
}

/**
 * What the command reads. A string is all of stdin. With functions, the command has a terminal, and
 * each function answers one question. See also {@link redirecting}.
 */
export type Input = string | (readonly Answer[] & { readonly redirected?: "stderr" | "stdout" })

type Answer = () => string | Promise<string>

/** A terminal at which no answer comes, and from which one output is redirected. */
export function redirecting(redirected: "stderr" | "stdout"): Input {
  return Object.assign([], { redirected })
}

/** So wide that no line is wrapped. */
const TERMINAL = { isTTY: true, columns: 10_000 }

let last: Promise<unknown> = Promise.resolve()

/** Runs `quorate` with these arguments as soon as the command before it has ended. */
export function runHere(
  argv: readonly string[],
  environment: NodeJS.ProcessEnv,
  input: Input,
): RunningHere {
  const printed = [new Printed(), new Printed()] as const
  const ended = last.then(() => run(argv, environment, input, printed))
  last = ended
  // If the test has failed, the command may still be waiting for a response, and would block the
  // next one.
  let hasEnded = false
  void ended.then(() => (hasEnded = true))
  onTestFinished(async () => {
    if (!hasEnded) process.emit("SIGTERM")
    await ended
  })
  return { stdout: () => printed[0].text, stderr: () => printed[1].text, ended }
}

async function run(
  argv: readonly string[],
  environment: NodeJS.ProcessEnv,
  input: Input,
  [stdout, stderr]: readonly [Printed, Printed],
): Promise<CommandResult> {
  const stdin = typeof input === "string" ? new PassThrough() : terminalOf(input, stderr)
  if (typeof input === "string") stdin.end(input)
  else
    for (const [name, stream] of Object.entries({ stdout, stderr }))
      if (name !== input.redirected) Object.assign(stream, TERMINAL)
  // Some commands start themselves again.
  const program = [process.execPath, programOf("packages/cli/src/entry.ts")]
  const restore = replaced({ argv: program, stdin, stdout, stderr })
  const before = { ...process.env }
  setEnvironment(environment)
  try {
    const code = await start(argv)
    return { code, stdout: stdout.text, stderr: stderr.text }
  } finally {
    restore()
    setEnvironment(before)
    // A command caches the keychain's keys for the life of its process.
    Reflect.deleteProperty(globalThis, Symbol.for("quorate.command-keys"))
  }
}

function terminalOf(answers: Exclude<Input, string>, stderr: Printed): PassThrough {
  const stdin = Object.assign(new PassThrough(), { isTTY: true })
  let asked = 0
  stderr.heard = async (text) => {
    if (!/(?:\]|:) $/.test(text)) return
    const answer = answers[asked]
    asked += 1
    if (answer !== undefined) stdin.write(`${await answer()}\n`)
  }
  return stdin
}

class Printed extends Writable {
  text = ""
  /** Gets each text that the command writes. */
  heard: (text: string) => unknown = () => {}

  override _write(chunk: Buffer, _: BufferEncoding, done: () => void): void {
    this.text += chunk.toString()
    void this.heard(chunk.toString())
    done()
  }
}

/** Changes the real variables, because child processes don't inherit a replaced `process.env`. */
function setEnvironment(variables: NodeJS.ProcessEnv): void {
  for (const name of Object.keys({ ...process.env, ...variables })) {
    const value = variables[name]
    if (value === undefined) delete process.env[name]
    else process.env[name] = value
  }
}

/** Replaces these properties of the process. @returns a function that restores them. */
function replaced(own: Readonly<Record<string, unknown>>): () => void {
  const before = Object.keys(own).map((name) => {
    return [name, Object.getOwnPropertyDescriptor(process, name) ?? {}] as const
  })
  for (const [name, value] of Object.entries(own)) {
    Object.defineProperty(process, name, { value, configurable: true, enumerable: true })
  }
  return () => Object.defineProperties(process, Object.fromEntries(before))
}
