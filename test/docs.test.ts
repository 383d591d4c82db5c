/**
 * Compares the manual with the product: links, paths, commands, generated parts, output and the
 * examples in TypeScript.
 */

import { execFileSync } from "node:child_process"
import { existsSync, globSync, mkdirSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { PassThrough } from "node:stream"
import { text } from "node:stream/consumers"

import { describe, expect, test } from "vitest"

import packageJson from "../package.json" with { type: "json" }
import { auditText } from "../packages/cli/src/commands/repair/audit.ts"
import { lastLoginEnd, loginEndReason } from "../packages/cli/src/commands/repair/login-end.ts"
import { exitCodeOf } from "../packages/cli/src/exit.ts"
import { Output } from "../packages/cli/src/terminal/output.ts"
import { statusText } from "../packages/cli/src/terminal/status-text.ts"
import { runProgram } from "../packages/cli/src/command-line.ts"
import { type ErrorKind, QuorateError } from "../src/core/base/errors.ts"
import { parseReplayPolicy } from "../src/core/oauth/policy.ts"
import { stageTexts } from "../src/core/status/texts.ts"
import type { Audit } from "../src/admin/audit.ts"
import type { ClusterStatus } from "../src/session/contracts/types.ts"
import { byHand, withNewReference } from "../scripts/reference/main.ts"
import { SourceNames } from "../scripts/reference/names.ts"
import { parseMembers } from "../src/io/wire/members.ts"
import { SETTLED } from "../packages/cli/test/samples.ts"
import { anchorOf, blocks, codeIn, named, page, PAGES, ROOT, section } from "./helpers/docs.ts"

const ERRORS = "docs/reference/errors.md"

describe("pages", () => {
  test("every link of the manual and of the folders' pages leads to a file and a heading that exist", () => {
    const folders = globSync("{bench,cluster,examples,packages,scripts,src,test}/**/README.md", {
      cwd: ROOT,
      exclude: (path) => path.includes("node_modules"),
    })

    expect([...PAGES, ...folders].flatMap((path) => brokenLinks(path, isInRepository))).toEqual([])
    expect(folders.length).toBeGreaterThan(5)
  })

  test("the package has its whole manual, and every file that the manual links to", () => {
    const listed = packageJson.files.filter((pattern) => !/^!?dist/.test(pattern))
    const patterns = ["README.md", "LICENSE", ...listed].flatMap((one) => [one, `${one}/**`])
    const packed = globSync(patterns, { cwd: ROOT }).map((path) => join(ROOT, path))
    const pages = packed.filter((path) => path.endsWith(".md")).map((path) => relative(ROOT, path))
    const isPacked = (path: string): boolean => packed.includes(join(ROOT, path))

    expect(PAGES.filter((path) => !isPacked(path))).toEqual([])
    expect(pages.flatMap((path) => brokenLinks(path, isPacked))).toEqual([])
  })

  test("every path that the manual names exists", () => {
    const path =
      /(?<![\w./-])(?:src|packages|test|cluster|scripts|bench|examples|docs)\/[\w.][\w./-]*/g
    const named = PAGES.flatMap((name) => {
      const drawings = blocks("text", [name]).map((block) => block.text)
      return [...codeIn(page(name)), ...drawings].flatMap((code) =>
        [...code.matchAll(path)].map(([found]) => `${name}: ${found}`),
      )
    })

    expect(named.filter((one) => !existsSync(join(ROOT, one.split(": ")[1] ?? "")))).toEqual([])
    expect(named.length).toBeGreaterThan(50)
  })

  test("every page of the manual is in the README's table", () => {
    const linked = page("README.md")

    expect(
      PAGES.filter((path) => path.startsWith("docs/") && !linked.includes(`(${path})`)),
    ).toEqual([])
  })

  test("the limits and the remedies need no page of the internals", () => {
    const pages = ["docs/reference/limits.md", "docs/troubleshooting.md"]

    expect(pages.filter((path) => page(path).includes("internals/"))).toEqual([])
  })

  test("every page of an optional part is in their list", () => {
    const list = page("docs/optional-parts.md")
    const parts = PAGES.filter((path) => path.startsWith("packages/"))

    expect(parts.filter((path) => !list.includes(`(../${path})`))).toEqual([])
    expect(parts.length).toBeGreaterThan(10)
  })

  test("the generated parts of the manual are as `npm run reference` makes them", () => {
    const old = PAGES.filter((path) => page(path) !== withNewReference(page(path)))

    expect(old).toEqual([])
    expect(PAGES.filter((path) => page(path) !== byHand(page(path))).length).toBeGreaterThan(2)
  })

  test("the manual names only kinds, codes, causes and options that the source has", () => {
    const names = new SourceNames()
    const pages = PAGES.filter((path) => /^README|docs\//.test(path))
    const wrong =
      "kind `rejected`, `DECLINED` (rejected), `NO_LEADER`, `no_leeder`, `cluster.lan_only`"

    expect(pages.flatMap((path) => names.unknownIn(page(path)))).toEqual([])
    expect(names.unknownIn(`${wrong}, \`{ minTtlMillis: 1 }\``)).toHaveLength(6)
  })

  test("every row of the API reference has a description", () => {
    const rows = ["docs/reference/api.md", "packages/adapters/docs/api-integrations.md"].flatMap(
      (path) => page(path).split("\n"),
    )

    expect(rows.filter((row) => /^\| `.*\| +\|$/.test(row))).toEqual([])
  })

  test("the manual names every variable and warning code of the product", () => {
    const sources = globSync("{src,packages/*/src}/**/*.ts", { cwd: ROOT }).map(page)
    const names = sources.flatMap(
      (source) => source.match(/(?<=")(?:QUORATE|REFRESH_ONCE|REFRESH_FILE)_[A-Z_]+(?=")/g) ?? [],
    )
    const manual = [...PAGES, "packages/refresh-once/README.md"].map(page).join("\n")

    expect(names).toContain("QUORATE_PROFILE")
    expect([...new Set(names)].filter((name) => !manual.includes(name))).toEqual([])
  })

  test("no command and no example fetches quorate from a registry, where it doesn't exist", () => {
    const examples = globSync("examples/**/*.{md,yaml,json}", { cwd: ROOT })
    const files = [...PAGES, ...examples, "examples/Dockerfile"]

    expect(files.filter((path) => fetchesQuorate(page(path)))).toEqual([])
    expect(fetchesQuorate("npx quorate up")).toBe(true)
    expect(fetchesQuorate("command: [npm, install, quorate, ioredis]")).toBe(true)
    expect(fetchesQuorate('"quorate": "^0.5.0"')).toBe(true)
  })

  test("the files that the manual names have the version of today's package", () => {
    // A benchmark's `--beside` names the release that it compares with.
    const versions = PAGES.flatMap((path) => [
      ...page(path).matchAll(/(?<!--beside )quorate[-_](\d+\.\d+\.\d+)/g),
    ]).map(([, version]) => version)

    expect(new Set(versions)).toEqual(new Set([packageJson.version]))
  })
})

/** True if a command or a manifest would fetch quorate from a registry instead of a file. */
function fetchesQuorate(text: string): boolean {
  const words = text.replaceAll(/[[\],"']+/g, " ")
  const command =
    /\b(?:npx|npm +(?:exec|i|install|add)|(?:pnpm|yarn) +add) [^\n#`]*\bquorate(?![\w./-])/
  return command.test(words) || /"quorate": "[\^~\d]/.test(text)
}

function anchors(path: string): readonly string[] {
  return [...page(path).matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) => anchorOf(heading))
}

function isInRepository(path: string): boolean {
  return existsSync(join(ROOT, path))
}

function brokenLinks(path: string, exists: (path: string) => boolean): readonly string[] {
  return [...page(path).matchAll(/\]\(([^)\s]+)\)/g)]
    .map(([, target = ""]) => target)
    .filter((target) => !/^https?:/.test(target))
    .filter((target) => {
      const [file = "", anchor] = target.split("#")
      const to = file === "" ? path : relative(ROOT, join(ROOT, dirname(path), file))
      if (!exists(to)) return true
      return anchor !== undefined && !anchors(to).includes(anchor)
    })
    .map((target) => `${path}: ${target}`)
}

/** What `quorate ...` prints, without starting a process for it. */
async function outputOf(...argv: readonly string[]): Promise<string> {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()]
  const output = new Output(false, { stdout, stderr } as never)
  await runProgram(argv, output, new AbortController().signal)
  stdout.end()
  return text(stdout)
}

/** The options in the help text of a command, without those that all commands have. */
async function flagsOf(command: string): Promise<readonly string[]> {
  const [own = ""] = (await outputOf(...command.split(" "), "--help")).split("Global Options:")
  return [...own.matchAll(/^ {2}(?:-\w, )?(--[a-z-]+)/gm)].map(([, flag = ""]) => flag)
}

async function commandNames(): Promise<readonly string[]> {
  const [, list = ""] = (await outputOf("help", "all")).split("Commands:\n")
  const names = [...list.split("\n\n", 1)[0]!.matchAll(/^ {2}([a-z]+) /gm)].map(
    ([, name = ""]) => name,
  )
  return [...names.filter((name) => name !== "help"), "gateway secret", "mcp login", "mcp secret"]
}

test("the manual has the exit code of each kind of error", () => {
  const rows = [...section(ERRORS, "## Errors").matchAll(/^\| `(\w+)` \| (\d) \|/gm)]
  const real = rows.map(([, kind]) =>
    exitCodeOf(new QuorateError("INTERNAL", kind as ErrorKind, "")),
  )

  expect(rows.length).toBe(6)
  expect(rows.map(([, , code]) => Number(code))).toEqual(real)
})

test("the manual's `quorate` commands and their options exist", async () => {
  const names = await commandNames()
  const known = new Map<string, readonly string[]>()
  const global = ["--account", "--store-file", "--profile", "--json", "--help", "--version"]
  const lines = PAGES.flatMap((path) => [
    ...["sh", "bash", "ini"]
      .flatMap((language) => blocks(language, [path]))
      .flatMap((block) => block.text.replaceAll("\\\n", "").replaceAll(/ #.*$/gm, "").split("\n")),
    ...codeIn(page(path).replaceAll(/^```[^]*?^```$/gm, "")),
  ])
  const problems: string[] = []
  for (const line of lines) {
    for (const [, words = ""] of line.matchAll(/(?<![\w/.-])quorate ([a-z][^|;&)#]*)/g)) {
      const [first = "", second = ""] = words.split(" ")
      const name = names.includes(`${first} ${second}`) ? `${first} ${second}` : first
      if (!names.includes(name) && first !== "help") problems.push(line)
      else if (first !== "help") {
        const flags = known.get(name) ?? [...(await flagsOf(name)), ...global]
        known.set(name, flags)
        // What follows `--` belongs to another program.
        const said = [...words.replace(/ -- .*/, "").matchAll(/(?<= )--[a-z-]+/g)].map(
          ([flag]) => flag,
        )
        if (said.some((flag) => !flags.includes(flag))) problems.push(line)
      }
    }
  }

  expect(problems).toEqual([])
})

test("the replay policies in the manual exist", () => {
  const policies = named(page("docs/concepts/replay-policies.md")).map((policy) =>
    policy.replace("SECONDS", "30"),
  )

  expect(policies.filter((policy) => !parseReplayPolicy(policy).ok)).toEqual([])
})

test("the manual shows what `status` and `audit` print", () => {
  const look = {
    nowMs: SETTLED.since,
    paint: (_: string, text: string): string => text,
    key: "in a file",
    texts: stageTexts("en"),
    self: "this device",
    columns: 80,
  } as const
  const [laptop, desk] = SETTLED.members.map((member) => ({ ...member, connected: true }))
  const login = { ...SETTLED, account: "ada@example.com", server: "https://login.example" }
  const ready: ClusterStatus = {
    ...login,
    ifClosed: { successors: [desk!.id], cause: null, from: null },
    irreplaceable: [laptop!.id],
    fallbackAdvice: "standby-login",
    members: [laptop!, desk!],
  }
  const ended: ClusterStatus = { ...login, stage: "relogin", cause: "invalid_grant" }
  const deed = (number: number, at: string, what: string, epoch: number): object => {
    const atMs = Date.parse(at)
    return { by: laptop!.id, member: null, epoch, generation: 1, digest: "", number, atMs, what }
  }
  const lines = [
    deed(5, "2026-12-19T08:40:00", "login", 2),
    deed(8, "2026-12-19T20:40:02", "rejected", 2),
    deed(9, "2026-12-20T09:02:11", "login", 3),
    deed(12, "2026-12-20T21:02:12", "rejected", 3),
  ] as unknown as Audit["lines"]
  const last = { number: 12, hash: "db_00OWzD3hoOdgmeFurJF" } as Audit["last"]
  const names = new Map([[laptop!.id, laptop!.name]])
  const printed = {
    status: [ready, ended].map((status) => statusText(status, look)).join("\n"),
    audit: `${auditText({ lines, last, names, broken: null }, look.paint)}\n${loginEndReason(lastLoginEnd(lines)!)}`,
  }

  const shown = blocks("text").flatMap(({ at, text }) => {
    const [, command, output = ""] = /^\$ quorate (status|audit)\n([^]*)$/.exec(text) ?? []
    const real = printed[command as keyof typeof printed]?.split("\n") ?? []
    return output
      .split("\n")
      .filter((line) => line !== "")
      .map((line) => ({ at, line, isReal: real.includes(line) }))
  })
  expect(shown.filter(({ isReal }) => !isReal)).toEqual([])
  expect(shown.length).toBeGreaterThan(10)
})

test("the manual's JSON is valid, and its members.json is accepted", () => {
  const all = blocks("json").map(({ text: json }) => JSON.parse(json) as object)
  const list = blocks("json").find(({ text: json }) => json.includes("cluster_id"))?.text ?? ""
  let count = 1
  const whole = list
    .replaceAll("z6Mk...", () => `z6Mk${String((count += 1)).padEnd(44, "b")}`)
    .replaceAll('"..."', () => `"${String((count += 1)).padEnd(43, "A")}"`)

  expect(all.length).toBeGreaterThan(2)
  expect(parseMembers(whole).members.map(({ capability }) => capability)).toEqual([
    "full",
    "full",
    "owner-only",
  ])
})

/** Declares what the examples expect from the application around them. */
const AROUND = `
import type { Session } from "quorate"
declare global {
  const session: Session
  type Preventable = (event: { preventDefault(): void }) => void
  const powerMonitor: { on(event: "suspend" | "resume" | "shutdown", listener: Preventable): void }
  const mainWindow: { on(event: "query-session-end", listener: Preventable): void; show(): void }
  const app: {
    setAsDefaultProtocolClient(scheme: string): void
    requestSingleInstanceLock(): boolean
    on(event: "open-url", listener: (event: object, url: string) => void): void
    on(event: "second-instance", listener: (event: object, argv: string[]) => void): void
    on(event: "before-quit", listener: Preventable): void
    getPath(name: "userData"): string
    quit(): void
    whenReady(): Promise<void>
  }
  const safeStorage: import("quorate/electron").SafeStorage
  const secrets: {
    store(name: string, value: string): Promise<void>
    get(name: string): Promise<string | undefined>
  }
  const authProvider: import("@modelcontextprotocol/client").OAuthClientProvider
  const StreamableHTTPClientTransport: typeof import("@modelcontextprotocol/client").StreamableHTTPClientTransport
  const url: URL
  const gatewaySecret: string
  function show(text: string): void
  function showBanner(title: string, detail: string | null, action: string | null): void
  function askUser(title: string, warning: string | undefined): Promise<boolean>
  function askToLogIn(): void
  function tryAgainLater(): void
  function report(...words: (string | undefined)[]): void
}
`

test("the manual's TypeScript compiles", () => {
  // This folder is kept, so that the compiler only has to look at what has changed.
  const directory = join(ROOT, "node_modules/.cache/docs")
  mkdirSync(directory, { recursive: true })
  const write = (name: string, source: string): string => {
    writeFileSync(join(directory, name), source)
    return name
  }
  const examples = blocks("ts").map(({ at, text: source }) =>
    write(`${at.replaceAll(/[/:]/g, "_")}.ts`, `${source}\nexport {}\n`),
  )
  // This is a file of the reader's application, which an example imports.
  write("main.ts", "export {}\n")
  const files = [write("around.ts", AROUND), ...examples]
  const compilerOptions = {
    incremental: true,
    tsBuildInfoFile: "info",
    noUnusedLocals: false,
    isolatedDeclarations: false,
    declaration: false,
    rewriteRelativeImportExtensions: false,
    allowImportingTsExtensions: true,
    lib: ["es2025", "esnext.disposable", "dom"],
  }
  const settings = { extends: "../../../tsconfig.json", compilerOptions, include: [], files }
  write("tsconfig.json", JSON.stringify(settings))
  let found = ""
  try {
    execFileSync(process.execPath, [TSC, "-p", directory], { encoding: "utf8", stdio: "pipe" })
  } catch (error) {
    found = (error as { readonly stdout: string }).stdout
  }

  expect(found).toBe("")
  expect(examples.length).toBeGreaterThan(10)
}, 300_000)

const TSC = join(ROOT, "node_modules/typescript/bin/tsc")
