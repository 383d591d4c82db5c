/** Durations as they are written on the command line: `90`, `90s` or `10m`, within bounds. */

import { InvalidArgumentError } from "commander"

const UNIT_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const
type Unit = keyof typeof UNIT_MS
export const DAY_MS: number = UNIT_MS.d

/** A parser for commander that gives milliseconds. A bare number means seconds. */
export function durationOptionParser(minMs: number, maxMs: number): (text: string) => number {
  return (text) => {
    const [, count = "", unit] =
      /^(\d{1,9}(?:\.\d{1,3})?) ?(ms|s|m|h|d)?$/.exec(text.trim().toLowerCase()) ?? []
    const ms =
      count === "" ? Number.NaN : Math.round(Number(count) * UNIT_MS[(unit ?? "s") as Unit])
    if (ms >= minMs && ms <= maxMs) return ms
    throw new InvalidArgumentError(
      `It must be a duration such as 90s, 10m or 2h, ${timeText(minMs)} to ${timeText(maxMs)}.`,
    )
  }
}

function timeText(ms: number): string {
  const unit = (["d", "h"] as const).find((one) => ms > UNIT_MS[one]) ?? "s"
  return `${ms / UNIT_MS[unit]} ${unit}`
}
