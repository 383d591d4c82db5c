/**
 * Runs every command with secrets planted in its input, and collects each one that is printed.
 * A secret is named after its place, so a failure says where it came from.
 */

import { once } from "node:events"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import { join } from "node:path"
import { text } from "node:stream/consumers"

import type { Command } from "commander"
import { onTestFinished, vi } from "vitest"

import { freePort } from "../../../cluster/free-port.ts"
import { buildCommandParser } from "../../../packages/cli/src/command-line.ts"
import { Output } from "../../../packages/cli/src/terminal/output.ts"
import { stateIn } from "../../helpers/portable.ts"
import { visit } from "./person.ts"
import { type Lab, lab } from "./quorate.ts"
import { type CommandResult, runHere } from "./run-here.ts"

export const secret = (place: string): string => `PLANTED_${place}`
export const withQuery = (url: string, place: string): string => `${url}?key=${secret(place)}`
/** The test server has chosen its clients' secrets, which begin with the second word. */
const SECRETS = /PLANTED\w*|s3cret/g

/** The outputs that keep a secret, as docs/concepts/security.md lists them. */
const LOGIN_PAGE = /(?<=log in (?:there )?at )\S+/g
const KEPT_FIELDS: readonly (readonly [command: RegExp, field: string])[] = [
  [/^logins/, "name"],
  [/^mcp (?:list|login|status|--http)/, "url"],
]

/** What a command has printed when it only waits for a signal, a device or the user. */
const WAITS =
  /listening at|"event":|started, profile|fingerprint:|"ticket":|log in (?:there )?at|enter the code|Ctrl-C/

/** Every command by its name, such as `mcp login`. */
export function allCommands(): ReadonlyMap<string, Command> {
  const below = (parent: Command, prefix: string): readonly (readonly [string, Command])[] =>
    parent.commands.flatMap((one) => {
      const name = prefix + one.name()
      return [[name, one] as const, ...below(one, `${name} `)]
    })
  const { signal } = new AbortController()
  const program = buildCommandParser(new Output(false), signal, () => {})
  return new Map(below(program, ""))
}

/** A user with a home of their own and no service manager, who reads all output. */
export class Reader {
  readonly lab: Lab
  readonly environment: NodeJS.ProcessEnv
  /** Each secret that was printed, with the command and the line. */
  readonly leaks: string[] = []
  /** True if the user opens a login page. Otherwise they stop the command. */
  logsIn = false

  constructor(one: Lab, environment: NodeJS.ProcessEnv) {
    this.lab = one
    this.environment = environment
  }

  read(source: string, printed: string): void {
    for (const line of printed.split("\n")) {
      const found = line.match(SECRETS)
      if (found !== null) this.leaks.push(`${found.join(", ")} from ${source}: ${line}`)
    }
  }

  /** Runs a command until it ends or only waits. */
  async run(args: readonly string[], input: string = ""): Promise<CommandResult> {
    const { ended, stderr, stdout } = runHere(args, this.environment, input)
    const seen = new Set<string>()
    const look = setInterval(() => {
      const printed = stdout() + stderr()
      const [page] = printed.match(LOGIN_PAGE) ?? []
      if (this.logsIn && page !== undefined) {
        if (!seen.has(page)) void visit(page).catch(() => process.emit("SIGTERM", "SIGTERM"))
        seen.add(page)
      } else if (WAITS.test(printed)) {
        clearInterval(look)
        process.emit("SIGTERM", "SIGTERM")
      }
    }, 5)
    const ran = await ended.finally(() => clearInterval(look))
    const line = args.join(" ")
    const [, field] = KEPT_FIELDS.find(([command]) => command.test(line)) ?? []
    const kept = field === undefined ? /$^/g : new RegExp(`"${field}":"[^"]*"`, "g")
    const printed = `${ran.stdout.replaceAll(kept, "")}\n${ran.stderr}`
    this.read(line, printed.replaceAll(LOGIN_PAGE, ""))
    return ran
  }

  /** The address that the browser was last given. */
  get page(): string {
    return readFileSync(join(this.lab.directory, "browser.page"), "utf8").trim()
  }

  /** Runs a command for its text, and again for its JSON. */
  async runBoth(args: readonly string[]): Promise<CommandResult> {
    const ran = await this.run(args)
    await this.run([...args, "--json"])
    return ran
  }
}

export async function newReader(): Promise<Reader> {
  const one = await lab({ accessTokenTtlSeconds: 3_600, apiScopes: ["read"] })
  const { environment, folder } = stateIn(one.directory)
  for (const program of ["systemctl", "launchctl"]) one.file(program, "#!/bin/sh\nexit 1\n", 0o700)
  const browser = one.file("browser", '#!/bin/sh\necho "$1" > "$0.page"\n', 0o700)
  mkdirSync(join(folder, "quorate-gateway"), { mode: 0o700, recursive: true })
  writeFileSync(join(folder, "quorate-gateway", "port"), String(await freePort()))
  one.environment = {
    ...environment,
    BROWSER: browser,
    PATH: `${one.directory}:${process.env["PATH"]}`,
    QUORATE_DEBUG: "1",
    QUORATE_LOG: "debug",
    QUORATE_PROFILE: one.profile,
  }
  const reader = new Reader(one, { ...process.env, ...one.environment })
  const log = vi.spyOn(console, "error").mockImplementation((line) => reader.read("the log", line))
  onTestFinished(() => log.mockRestore())
  return reader
}

/** Rejects a request, and repeats it in the error. */
export function parrot(
  request: IncomingMessage,
  response: ServerResponse,
  body: string,
  status: number,
): void {
  const said = JSON.stringify([request.url, request.headers, body])
  response.writeHead(status, { "content-type": "application/json" })
  response.end(JSON.stringify({ error: "invalid_request", error_description: said }))
}

/** Starts a server that rejects every request in that way, also as a proxy. @returns its URL. */
export async function startParrot(port?: number): Promise<URL> {
  const server = createServer((request, response) => {
    void text(request).then(
      (body) => parrot(request, response, body, 400),
      () => {},
    )
  })
  server.on("connect", (_, socket) => socket.on("error", () => {}).end("HTTP/1.1 407 No\r\n\r\n"))
  const own = port ?? (await freePort())
  await once(server.listen(own, "127.0.0.1"), "listening")
  onTestFinished(() => {
    server.close()
    server.closeAllConnections()
  })
  return new URL(`http://127.0.0.1:${own}`)
}
