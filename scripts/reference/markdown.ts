/** Makes tables for the generated pages. */

export function table(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `|${cells.map((cell) => (cell === "" ? " |" : ` ${cell} |`)).join("")}`
  return [line(titles), `|${"---|".repeat(titles.length)}`, ...rows.map(line)].join("\n")
}

/** Escapes characters that would end a table cell or start a tag. */
export function inMarkdown(text: string): string {
  return text
    .split(/(`[^`]+`)/)
    .map((part, at) => (at % 2 === 0 ? part.replaceAll(/[<*]/g, String.raw`\$&`) : part))
    .join("")
    .replaceAll("|", String.raw`\|`)
}
