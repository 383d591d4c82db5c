/**
 * Draws what `quorate` says in a terminal: the first questions of `up`, and how a second machine
 * joins. The commands are the real ones, with new profiles and a server on this machine.
 */

import { spawn } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"
import { stripVTControlCharacters } from "node:util"

import { startAuthorizationServer } from "../../cluster/authorization-server/start.ts"
import { programOf } from "../../cluster/programs.ts"
import { escaped } from "./sequence.ts"

const [LINE, LETTER, EDGE, GAP] = [20, 7.83, 20, 16]
/** A phone shows this many columns in letters that can be read. */
const COLUMNS = 54
const COLUMNS_OF_LIST = 84
/** A device may take over this long after it has started. */
const READY_MS = 12_000

/** A part of a question, and what the user types then. */
type Answers = readonly (readonly [question: string, answer: string])[]

interface Machine {
  /** The home directory. */
  readonly home: string
  readonly columns: number
}

/** Runs a command in a terminal. If `ends`, it is ended at the last question. */
async function said(
  { columns, home }: Machine,
  command: string,
  answers: Answers = [],
  ends = false,
): Promise<string> {
  const quorate = `'${process.execPath}' '${programOf("packages/cli/src/entry.ts")}'`
  // `script`, of util-linux, gives the command a terminal. Without a `PATH` the command finds no
  // service manager, which it would ask to start quorate with this machine.
  const shell = spawn(
    "/usr/bin/script",
    ["--quiet", "--command", `/usr/bin/stty cols ${columns}; ${quorate} ${command}`, "/dev/null"],
    {
      env: {
        PATH: home,
        SHELL: "/bin/sh",
        HOME: home,
        XDG_RUNTIME_DIR: home,
        TERM: "xterm",
        NO_COLOR: "1",
        DISPLAY: ":1",
        BROWSER: join(home, "browser"),
      },
    },
  )
  let text = ""
  const questions = [...answers]
  try {
    for await (const chunk of shell.stdout) {
      text += String(chunk)
      const [question, answer] = questions[0] ?? []
      if (question === undefined || !/: |\] /.test(text.split(question)[1] ?? "")) continue
      questions.shift()
      if (ends && questions.length === 0) break
      shell.stdin.write(`${answer}\n`)
    }
  } finally {
    shell.kill()
  }
  return stripVTControlCharacters(text).replaceAll("\r", "").trimEnd()
}

function machine(name: string, columns: number): Machine {
  const home = mkdtempSync(join(tmpdir(), `quorate-${name}-`))
  const browser = programOf("test/process/cli/browser.ts")
  const script = `#!/bin/sh\nexec '${process.execPath}' '${browser}' "$@"\n`
  writeFileSync(join(home, "browser"), script, { mode: 0o700 })
  return { home, columns }
}

/** What `up` asks at the first login. The picture ends before the command contacts a server. */
export async function firstLogin(): Promise<string> {
  const one = machine("first", COLUMNS_OF_LIST)
  const answers: Answers = [
    ["hidden)", ""],
    ["address of another server", "entra"],
    ["(tenant) ID", "11111111-2222-3333-4444-555555555555"],
    ["client ID that you get", ""],
  ]
  try {
    const text = await said(one, "up", answers, true)
    const lines = ["$ quorate up", ...text.split("\n")]
    return svgOf("What quorate up asks at the first login", [{ lines, x: 0, y: 0 }], one.columns)
  } finally {
    rmSync(one.home, { recursive: true, force: true })
  }
}

/** Two terminals: `invite` prints a ticket, and `up` gets it. Side by side, and for a phone. */
export async function secondMachine(): Promise<{ readonly wide: string; readonly narrow: string }> {
  const server = await startAuthorizationServer()
  const [laptop, desk] = [machine("laptop", COLUMNS), machine("desk", COLUMNS)]
  try {
    const client = `--issuer ${server.issuer} --client-id ${server.clientId}`
    await said(laptop, `up ${client} --key file --name laptop`)
    await pause(READY_MS)
    const invited = await said(laptop, "invite")
    const ticket = /^QUORATE\S+/m.exec(invited)?.[0] ?? ""
    const joined = await said(desk, "up --key file --name desk", [
      ["hidden)", ticket],
      ["quorate.git", ""],
      ["standby login now?", "n"],
    ])
    // The QR code is taller than all the rest.
    const left = invited.split("\n").filter((line) => !/[█▀▄]|QR code/.test(line))
    const right = joined.split("\n")
    const end = right.findIndex((line) => line.startsWith("Ready.")) + 1
    const first = ["laptop$ quorate invite", ...left.flatMap(asTerminal)]
    const second = ["desk$ quorate up", ...right.slice(0, end).flatMap(asTerminal)]
    const title =
      "quorate invite prints a ticket on one machine, and quorate up takes it on the other"
    const width = widthOf(COLUMNS) + GAP
    const height = heightOf(first) + GAP
    const wide = [
      { lines: first, x: 0, y: 0 },
      { lines: second, x: width, y: 0 },
    ]
    const narrow = [
      { lines: first, x: 0, y: 0 },
      { lines: second, x: 0, y: height },
    ]
    return { wide: svgOf(title, wide, COLUMNS), narrow: svgOf(title, narrow, COLUMNS) }
  } finally {
    for (const one of [laptop, desk]) {
      await said(one, "down")
      rmSync(one.home, { recursive: true, force: true })
    }
    await server.close()
  }
}

/** Breaks a long line anywhere, as a terminal does. */
const asTerminal = (line: string): readonly string[] =>
  line.match(new RegExp(`.{1,${COLUMNS}}`, "g")) ?? [""]

interface Terminal {
  readonly lines: readonly string[]
  readonly x: number
  readonly y: number
}

const widthOf = (columns: number): number => Math.round(columns * LETTER + 2 * EDGE)
const heightOf = (lines: readonly string[]): number => lines.length * LINE + 2 * EDGE

function svgOf(title: string, terminals: readonly Terminal[], columns: number): string {
  const width = Math.max(...terminals.map(({ x }) => x + widthOf(columns)))
  const height = Math.max(...terminals.map(({ lines, y }) => y + heightOf(lines)))
  const style =
    "rect { fill: #1f2428 } text { fill: #e6e6e1; white-space: pre; font: 13px monospace } .typed { fill: #58c2aa }"
  const isRow = terminals.every(({ y }) => y === 0)
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" role="img">`,
    `<title>${escaped(title)}</title><style>${style}</style>`,
    ...terminals.flatMap(({ lines, x, y }) => [
      `<rect x="${x}" y="${y}" width="${widthOf(columns)}" height="${isRow ? height : heightOf(lines)}" rx="8"/>`,
      ...lines.map(
        (line, at) =>
          `<text${at === 0 ? ' class="typed"' : ""} x="${x + EDGE}" y="${y + EDGE + at * LINE + 14}">${escaped(line)}</text>`,
      ),
    ]),
    "</svg>\n",
  ].join("\n")
}
