/**
 * Lays out text for a terminal: tables, lines and times. Callers pass in the time, the width and
 * the colours.
 */

import { sanitizeLine } from "#base/errors"

export type TextStyle = "good" | "warning" | "bad" | "faint" | "strong"

/** Colours a piece of text, or returns it as it is. */
export type Painter = (paint: TextStyle, text: string) => string

const WIDE = String.raw`\p{Script=Han}\p{Script=Hangul}\p{Script=Hiragana}\p{Script=Katakana}\p{Emoji_Presentation}\u3000-\u303F\uFF00-\uFF60`
const WIDE_ONES = new RegExp(`[${WIDE}]`, "gu")
/**
 * Chinese has no spaces and may be broken after any character. A command that users may copy stays
 * on one line.
 */
const PIECES = new RegExp(
  String.raw`\x60[^\x60]+\x60\S*|(?<=: )(?<!^quorate: )(?:quorate|@reboot) .+|[${WIDE}]|[^\s${WIDE}]+|\s+`,
  "gu",
)
const COLOURS = new RegExp(String.raw`\x1B\[\d{1,2}m`, "g")

/** Returns how many columns of a terminal the text needs. */
function columnsOf(text: string): number {
  const plain = text.replaceAll(COLOURS, "")
  return Array.from(plain).length + (plain.match(WIDE_ONES)?.length ?? 0)
}

/**
 * Breaks long lines between words, because the terminal itself would break them anywhere. If a line
 * looks like the row of a table, its continuation begins under the last cell. Long addresses are
 * left to the terminal, so that they can be copied.
 */
export function wrapTerminalText(text: string, columns: number): string {
  return text.replaceAll(/.+/g, (line) => {
    if (columnsOf(line) <= columns) return line
    const [start = ""] = /^.*\S\s{2,}(?=\S)/.exec(line) ?? []
    const isColumn = columnsOf(start) <= columns / 2
    const indent = isColumn ? columnsOf(start) : 0
    const rest = isColumn ? line.slice(start.length) : line
    const lines = wrapIntoLines(rest, columns - indent, Infinity)
    return (isColumn ? start : "") + lines.join(`\n${" ".repeat(indent)}`)
  })
}

/**
 * Breaks text into lines of at most `columns`, between words. A word longer than `wordMax` columns
 * is broken anywhere.
 */
export function wrapIntoLines(
  text: string,
  columns: number,
  wordMax: number = columns,
): readonly string[] {
  const lines: string[] = []
  let line = ""
  for (const piece of text.match(PIECES) ?? []) {
    let rest = piece
    if (columnsOf(line + rest.trimEnd()) > columns && line !== "") {
      lines.push(line.trimEnd())
      line = ""
      rest = rest.trimStart()
    }
    for (; columnsOf(rest) > wordMax; rest = rest.slice(columns)) lines.push(rest.slice(0, columns))
    line += rest
  }
  return [...lines, line.trimEnd()]
}

/** Puts the texts on lines of their own. Leaves out those that there aren't. */
export function linesText(texts: readonly (string | false | null)[]): string {
  return texts.filter((text) => typeof text === "string").join("\n")
}

/**
 * Lays out rows as a table. The first row is the heading. If the table is too wide, the names in
 * the first column are cut.
 */
export function tableText(
  rows: readonly (readonly string[])[],
  paint: Painter,
  columns: number = Infinity,
): string {
  const table = rows.map((row) => row.map(sanitizeLine))
  const widths = table[0]?.map((_, at) => Math.max(...table.map((row) => columnsOf(row[at] ?? ""))))
  const [first = 0, ...others] = widths ?? []
  const room = columns - others.reduce((sum, width) => sum + width + GAP.length, 0)
  const fittedWidths = [Math.min(first, Math.max(room, NAME_MIN)), ...others]
  return table
    .map((row, line) => {
      const text = row.map((cell, at) => padded(cell, fittedWidths[at] ?? 0)).join(GAP)
      return line === 0 ? paint("faint", text.trimEnd()) : text.trimEnd()
    })
    .join("\n")
}

const GAP = "  "
const NAME_MIN = 8

function padded(cell: string, width: number): string {
  if (columnsOf(cell) <= width) return cell + " ".repeat(width - columnsOf(cell))
  const letters = Array.from(cell)
  while (columnsOf(letters.join("")) >= width) letters.pop()
  return padded(`${letters.join("")}\u2026`, width)
}

const HALF_DAY_MS = 43_200_000

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

/** `14:03:22`, in local time. */
export function timeOfDayText(ms: number): string {
  return new Date(ms).toTimeString().slice(0, 8)
}

/** `2026-12-17 14:03:22`, in local time. */
export function dateTimeText(ms: number): string {
  const at = new Date(ms)
  const day = [at.getMonth() + 1, at.getDate()].map((part) => String(part).padStart(2, "0"))
  return `${at.getFullYear()}-${day.join("-")} ${timeOfDayText(ms)}`
}

/**
 * When something ends, in local time. Includes the date if that is 12 hours or more away.
 */
export function untilText(ms: number, nowMs: number = Date.now()): string {
  return ms - nowMs < HALF_DAY_MS ? timeOfDayText(ms) : dateTimeText(ms)
}

export function timeAgoText(ms: number, nowMs: number): string {
  const past = nowMs - ms
  return past < 1_000 ? "just now" : `${durationText(past)} ago`
}

export function timeFromNowText(ms: number, nowMs: number): string {
  return ms - nowMs < 1_000 ? "now" : `in ${durationText(ms - nowMs)}`
}

/** `42 s`, `5 min`, `3 h 20 min`, `2 d 4 h`: at most two units. */
export function durationText(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1_000))
  if (seconds < 60) return `${seconds} s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 60) return minutes < 5 ? pair(minutes, "min", seconds % 60, "s") : `${minutes} min`
  const hours = Math.floor(minutes / 60)
  if (hours < 24) return pair(hours, "h", minutes % 60, "min")
  return pair(Math.floor(hours / 24), "d", hours % 24, "h")
}

function pair(large: number, largeUnit: string, small: number, smallUnit: string): string {
  return small === 0 ? `${large} ${largeUnit}` : `${large} ${largeUnit} ${small} ${smallUnit}`
}
