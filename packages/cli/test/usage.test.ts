// @module-tag smoke

import { expect, test } from "vitest"

import type { QuorateError } from "../../../src/core/base/errors.ts"
import { Output } from "../src/terminal/output.ts"
import { runProgram } from "../src/command-line.ts"

let printed = ""
const stream = {
  isTTY: true,
  columns: 80,
  on: () => {},
  write: (text: unknown) => (printed += text),
}
const output = new Output(false, { stdout: stream, stderr: stream })
const runWith = (...argv: readonly string[]): Promise<void> =>
  runProgram(argv, output, new AbortController().signal)

test("an error about the command line does not repeat a token, even one that begins with a dash", async () => {
  const token = "-CTaRZYpbt3D-vx430Bo2IX7TD4CSHA8AhC7Bu9Pcf0"

  for (const argv of [[token], ["token", token], ["login", token], ["token", `-${token}=x`]]) {
    await expect(runWith(...argv)).rejects.toThrow(/^unknown option$/)
  }
})

const SECRET = "Zq8vTail4KxW2mN7pR"
const MCP = ["mcp", "login", "http://127.0.0.1:1/mcp"]
const CLIENT = ["--issuer", "http://127.0.0.1:1", "--client-id", "app"]
const FOLDER = import.meta.dirname

test.for([
  [["refresh", "tokens.json", ...CLIENT, "--client-secret-file", SECRET], "the file cannot"],
  [["status", "--store-file", `redis://:${SECRET}@127.0.0.1:1`], "--store-file: the file cannot"],
  [["status", "--store-file", `${FOLDER}/${SECRET}/${SECRET}`], `the file under ${FOLDER} cannot`],
  [["gateway", "--tls-cert", import.meta.filename, "--tls-key", SECRET], "--tls-key: the file"],
  [[...MCP, "--header-file", `Authorization: Bearer ${SECRET}`], "--header-file: the file"],
  [[...MCP, "--header", `Authorization: Bearer \${${SECRET}}`], "has no such variable"],
  [["refresh", JSON.stringify({ refresh_token: SECRET }), ...CLIENT], "FILE must be the path"],
  [["adopt", `https://me:${SECRET}@127.0.0.1:1`], "FILE must be the path"],
  [["refresh", SECRET, ...CLIENT], "not a token"],
  [["adopt", `eyJhbGciOiJIUzI1NiJ9.e30.${SECRET}`], "not a token"],
  [["release", `1//0g${SECRET}`], "not a token"],
  [["status", "--profile", `redis://:${SECRET}@127.0.0.1:1`], "not a URL"],
  [["mcp", "status", SECRET], "must be an http(s) URL"],
  [["set", SECRET, "1"], "no setting called ..."],
] as const)("an error does not repeat a secret in the wrong place: %#", async ([argv, text]) => {
  const { hint, message } = (await runWith(...argv).catch(
    (error: unknown) => error,
  )) as QuorateError

  expect(message).toContain(text)
  expect(`${message} ${hint}`).not.toContain(SECRET)
})

test.for(["tokens", "my-application-credentials", `${SECRET}.json`, `${FOLDER}/${SECRET}`])(
  "an error shows the ordinary name of a missing file: %#",
  async (file) => {
    await expect(runWith("refresh", file, ...CLIENT)).rejects.toThrow(file)
  },
)

test("an error about an unknown option names the option without its value", async () => {
  await expect(runWith("token", "--mint-ttl=secret")).rejects.toThrow(
    /^unknown option '--mint-ttl'$/,
  )
  await expect(runWith("token", "-q")).rejects.toThrow(/^unknown option '-q'$/)
})

test.each([
  ["whoami", "quorate status"],
  ["renew", "quorate token --force"],
  ["list", "quorate devices"],
  ["logs", "quorate audit"],
  ["sign-in", "quorate login"],
])(
  "the command %s, known from other programs, is answered with the hint to use `%s`",
  async (word, command) => {
    await expect(runWith(word)).rejects.toMatchObject({ hint: expect.stringContaining(command) })
  },
)

test("`quorate help mcp login` explains this command, and not only `mcp`", async () => {
  printed = ""
  await runWith("mcp", "login", "--help")
  const own = printed
  printed = ""

  await runWith("help", "mcp", "login")

  expect(printed).toBe(own)
  expect(own).toContain("mcp login")
})

test("help texts are wrapped once, and `help all` may follow global options", async () => {
  await runWith("--profile", "/none", "help", "all")
  expect(printed).toContain("QUORATE_PROFILE   ")
  printed = ""
  await runWith("up", "--help")

  const lines = printed.split("\n")
  const early = lines.filter((line, at) => {
    // A command stays on one line.
    const [next = ""] = /^(?:`[^`]*`)?\S*/.exec(lines[at + 1] ?? "") ?? []
    return /^\S/.test(line) && next !== "" && line.length + 1 + next.length <= 80
  })

  expect(printed).toContain("The command only does what is missing")
  expect(early).toEqual([])
})

test("every help text fits into a terminal with 80 columns", async () => {
  await runWith("--help")
  await runWith("help", "all")
  const commands = [...printed.matchAll(/^ {2}([a-z-]+) {2,}[A-Z]/gm)].map(([, name = ""]) => name)
  for (const command of commands.filter((name) => name !== "help")) await runWith(command, "--help")

  expect(commands).toContain("logins")
  // Only these lines are prose. The others are examples, which stay whole so that they can be
  // copied.
  const prose = printed.split("\n").filter((line) => /^(?:\S| {2}-| {20})/.test(line))
  expect(prose.filter((line) => line.length > 80)).toEqual([])
})
