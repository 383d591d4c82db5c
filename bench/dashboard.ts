/**
 * Measures the dashboard in a browser: how long it takes until something is drawn, and how much the
 * page's main thread works when the 25 members get a new token.
 */

import { setTimeout as pause } from "node:timers/promises"

import { type Page, startBrowser } from "../cluster/browser.ts"
import { crowdedPage } from "./crowded-page.ts"
import { type Line, medianOf, print, short } from "./table.ts"

const MEMBERS = 25
const LOADS = 5
const REFRESHES = 15
/** In this time the page is drawn completely, and the animation after a refresh has ended. */
const GAP_MS = 2_000

interface TraceEvent {
  readonly name: string
  /** How much processor time the event took, in µs. */
  readonly tdur?: number
}

export async function dashboards(): Promise<readonly Line[]> {
  const crowd = await crowdedPage(MEMBERS)
  const browser = await startBrowser()
  const { page } = browser
  try {
    // Switch animations off. The browser draws them in another thread, which would take processor
    // time from the page's main thread.
    const features = [{ name: "prefers-reduced-motion", value: "reduce" }]
    await page.say("Emulation.setEmulatedMedia", { features })
    print(`The dashboard with ${MEMBERS} members in Chromium`)
    const paints: number[] = []
    for (let at = 0; at <= LOADS; at += 1) {
      await page.open(crowd.url.replace("#", `?${at}#`))
      await page.until("document.querySelectorAll('#members tbody tr').length > 0")
      paints.push(Number(await page.evaluate("performance.getEntriesByType('paint')[0].startTime")))
    }
    // The first load also starts the browser's processes, so it is not counted.
    const paint = medianOf(paints.slice(1))
    await pause(GAP_MS)
    const events = await traced(page, async () => {
      for (let at = 0; at < REFRESHES; at += 1) {
        crowd.refresh()
        await pause(GAP_MS)
      }
    })
    // Each refresh changes the page twice: when a member gets the turn, and when all have the
    // token.
    const updates = 2 * REFRESHES
    const each = (...names: readonly string[]): number =>
      events
        .filter(({ name }) => names.includes(name))
        .reduce((sum, { tdur = 0 }) => sum + tdur / 1_000, 0) / updates
    const work = each("FunctionCall", "UpdateLayoutTree", "Layout")
    const painting = each("PrePaint", "Paint", "Layerize", "Commit")
    print(`  first paint: ${short(paint)} ms`)
    print(
      `  one update: ${short(work)} ms for script, style and layout, ${short(painting)} to paint`,
    )
    return [
      {
        measured: `dashboard with ${MEMBERS} members in Chromium: first paint; one update`,
        result: `${short(paint)} ms; ${short(work)} ms`,
      },
    ]
  } finally {
    await browser.close()
    crowd.close()
  }
}

/** What the browser recorded while `work` ran. */
async function traced(page: Page, work: () => Promise<void>): Promise<readonly TraceEvent[]> {
  const events: TraceEvent[] = []
  const complete = new Promise<void>((resolve) => {
    page.heard.add(({ method, params }) => {
      if (method === "Tracing.dataCollected") events.push(...(params["value"] as TraceEvent[]))
      if (method === "Tracing.tracingComplete") resolve()
    })
  })
  const traceConfig = { includedCategories: ["devtools.timeline"] }
  await page.say("Tracing.start", { transferMode: "ReportEvents", traceConfig })
  await work()
  await page.say("Tracing.end")
  await complete
  return events
}
