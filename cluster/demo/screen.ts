/**
 * Prints the demonstration. A terminal shows the table of members below the lines and redraws it in
 * place. Other outputs get plain lines. Decides the colours and the width of a line.
 */

import type { WriteStream } from "node:tty"

import type { Check, Screen } from "./story.ts"
import type { Mood, TableLine } from "./table.ts"

/** stdout or stderr, which may be a terminal or not. */
export type Output = NodeJS.WriteStream | WriteStream

export interface LiveScreen extends Screen {
  /** Redraws the table, if there is one. */
  refresh(): void
}

export interface ScreenOptions {
  readonly output: Output
  readonly env: Readonly<Record<string, string | undefined>>
  /** Milliseconds since the start. */
  readonly elapsedMs: () => number
  readonly table: () => readonly TableLine[]
}

type Paint = (text: string, code: number) => string

const BOLD = 1
const DIM = 2
const RED = 31
const GREEN = 32
const YELLOW = 33
const MOODS: Readonly<Record<Mood, number>> = { good: GREEN, busy: YELLOW, bad: RED, dim: DIM }
/** With fewer rows, there is no room for the table and a story above it. */
const ROWS_MIN = 12

export function screen(options: ScreenOptions): LiveScreen {
  const { output, env } = options
  const lively = output.isTTY === true && env["TERM"] !== "dumb" && (output.rows ?? 0) >= ROWS_MIN
  // According to https://no-color.org, any value that isn't empty refresh locks colours off.
  const coloured = lively && (env["NO_COLOR"] ?? "") === ""
  const paint: Paint = (text, code) => (coloured ? `\u001b[${code}m${text}\u001b[0m` : text)
  return lively ? terminal(options, paint) : plain(options)
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1).padStart(5)} s  `
}

function mark(ok: boolean): string {
  return ok ? "✓" : "✗"
}

function plain({ output, elapsedMs }: ScreenOptions): LiveScreen {
  const line = (text: string): void => void output.write(`${seconds(elapsedMs())}${text}\n`)
  return {
    scene: (title) => line(title),
    line: (text) => line(`  ${text}`),
    check: ({ ok, name, detail }) => line(`  ${mark(ok)} ${name}: ${detail}`),
    end: (checks, verdict) => void output.write(`\n${failures(checks)}${verdict}\n`),
    refresh: () => undefined,
  }
}

/** Only lists the checks that failed. The others were printed above. */
function failures(checks: readonly Check[]): string {
  return checks
    .filter(({ ok }) => !ok)
    .map(({ name, detail }) => `${mark(false)} ${name}: ${detail}\n`)
    .join("")
}

function terminal({ output, elapsedMs, table }: ScreenOptions, paint: Paint): LiveScreen {
  let drawn = 0
  const width = (): number => Math.max(20, (output.columns ?? 80) - 1)
  const cut = (text: string): string =>
    text.length <= width() ? text : `${text.slice(0, width() - 1)}…`
  const erase = (): string => (drawn === 0 ? "" : `\u001b[${drawn}A\u001b[J`)
  const below = (): string => {
    const lines = table()
    drawn = lines.length + 1
    const rows = lines.map(({ text, mood }) => {
      const fits = cut(`  ${text}`)
      return mood === null ? fits : paint(fits, MOODS[mood])
    })
    return `\n${rows.join("\n")}\n`
  }
  // Each change is one write, so that a terminal never shows a half-drawn table.
  const line = (text: string, code?: number): void => {
    const wrapped = wrap(text, width() - INDENT.length)
    const [first = "", ...rest] = wrapped
    const painted = (part: string): string => (code === undefined ? part : paint(part, code))
    const lines = [
      `${paint(seconds(elapsedMs()), DIM)}${painted(first)}`,
      ...rest.map((part) => `${INDENT}${painted(part)}`),
    ]
    output.write(`${erase()}${lines.join("\n")}\n${below()}`)
  }
  return {
    scene: (title) => {
      output.write(`${erase()}\n`)
      drawn = 0
      line(title, BOLD)
    },
    line: (text) => line(`  ${text}`),
    check: ({ ok, name, detail }) => line(`  ${mark(ok)} ${name}: ${detail}`, ok ? GREEN : RED),
    end: (checks, verdict, ok) => {
      output.write(`\n${failures(checks)}${paint(verdict, ok ? GREEN : RED)}\n`)
    },
    refresh: () => {
      if (drawn > 0) output.write(`${erase()}${below()}`)
    },
  }
}

const INDENT = " ".repeat(9)

/** Breaks the text at spaces. Further lines keep the indent of the first. */
function wrap(text: string, width: number): readonly string[] {
  const indent = /^ */.exec(text)?.[0] ?? ""
  const lines: string[] = []
  let current = indent
  for (const word of text.trim().split(" ")) {
    const longer = current === indent ? `${current}${word}` : `${current} ${word}`
    if (longer.length <= width || current === indent) current = longer
    else {
      lines.push(current)
      current = `${indent}  ${word}`
    }
  }
  return [...lines, current]
}
