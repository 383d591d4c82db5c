/** Draws a sequence diagram as an SVG that follows the reader's light or dark theme. */

export type Step =
  | { readonly from: string; readonly to: string; readonly text: string; readonly strong?: true }
  /** Something that an actor does, or that happens to it. */
  | { readonly at: string; readonly text: string; readonly bad?: true }
  /** Something that is true for all actors from here on. */
  | { readonly all: string }

export interface Sequence {
  readonly title: string
  readonly actors: readonly string[]
  readonly steps: readonly Step[]
}

const LANE = 168
const ROW = 44
const TOP = 74
const EDGE = 92

const STYLE = `
  text { font: 13px system-ui, sans-serif; fill: #1f2428; text-anchor: middle }
  .name { font-weight: 600 } .lane { stroke: #d9d9d2 } .box { fill: #fff; stroke: #d9d9d2 }
  .way { stroke: #62686e; stroke-width: 1.4 } .head { fill: #62686e }
  .strong .way { stroke: #1f7a68; stroke-width: 2.4 } .strong .head { fill: #1f7a68 }
  .strong text { font-weight: 600; fill: #1f7a68 } .bad text { font-weight: 600; fill: #b3392f }
  .bad .box { stroke: #b3392f } .all .box { fill: #e5f1ee; stroke: none }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6e8ea } .lane, .box { stroke: #3a4148 } .box { fill: #1b1f23 }
    .way { stroke: #9aa3ab } .head { fill: #9aa3ab }
    .strong .way { stroke: #58c2aa } .strong .head, .strong text { fill: #58c2aa }
    .bad text { fill: #f08a7e } .bad .box { stroke: #f08a7e } .all .box { fill: #20332f }
  }`

export function svgOf({ actors, steps, title }: Sequence): string {
  const width = 2 * EDGE + (actors.length - 1) * LANE
  const height = TOP + steps.length * ROW + 16
  const x = (actor: string): number => {
    const at = actors.indexOf(actor)
    if (at < 0) throw new Error(`nobody is called ${actor}`)
    return EDGE + at * LANE
  }
  const lanes = actors.map(
    (actor) =>
      `<path class="lane" d="M${x(actor)} 50V${height - 8}"/>${words("name", x(actor), 34, actor)}`,
  )
  const rows = steps.map((step, at) => row(step, TOP + at * ROW + 12, x, width))
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" role="img">`,
    `<title>${escaped(title)}</title><style>${STYLE}</style>`,
    ...lanes,
    ...rows,
    "</svg>\n",
  ].join("\n")
}

function row(step: Step, y: number, x: (actor: string) => number, width: number): string {
  if ("all" in step) {
    const box = `<rect class="box" x="24" y="${y - 13}" width="${width - 48}" height="28" rx="8"/>`
    return `<g class="all">${box}${words("", width / 2, y + 5, step.all)}</g>`
  }
  if ("at" in step) {
    const half = step.text.length * 3.5 + 12
    const middle = Math.min(Math.max(x(step.at), half + 4), width - half - 4)
    const place = `x="${middle - half}" y="${y - 13}" width="${2 * half}" height="26" rx="13"`
    const name = step.bad === true ? "bad" : ""
    return `<g class="${name}"><rect class="box" ${place}/>${words("", middle, y + 4.5, step.text)}</g>`
  }
  const [from, to] = [x(step.from), x(step.to)]
  const side = Math.sign(to - from)
  const way = `<path class="way" d="M${from} ${y + 6}H${to - side * 7}"/>`
  const head = `<path class="head" d="M${to} ${y + 6}l${-side * 9} -4.5v9z"/>`
  const name = step.strong === true ? "strong" : ""
  return `<g class="${name}">${way}${head}${words("", (from + to) / 2, y - 1, step.text)}</g>`
}

function words(name: string, x: number, y: number, text: string): string {
  return `<text class="${name}" x="${x}" y="${y}">${escaped(text)}</text>`
}

export function escaped(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;")
}
