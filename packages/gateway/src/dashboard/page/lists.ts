/** Shows what happened, with the latest event first, and how long refreshes took. */

import { byId, ElementList, make, setAttributeIfChanged, write } from "./dom.ts"
import type { TimedDashboardState, ActivityEntry, Refresh } from "./picture.ts"
import { localizedText, currentLanguage } from "./words.ts"

const BARS = 24
const HEIGHT = 60

/** Returns a function that shows a frame. */
export function createListsRenderer(): (frame: TimedDashboardState) => void {
  const storyList = new ElementList<ActivityEntry, Told>(byId("story"), newsItem)
  const times = document.querySelectorAll("#times dd")
  let before = ""
  return ({ demo, members, refreshes, story }) => {
    const names = memberNamesById(members)
    // Stop if nothing in the lists has changed, because most changes are only about the members.
    const shown = JSON.stringify([currentLanguage(), [...names], story, refreshes])
    if (shown === before) return
    before = shown
    storyList.show(
      story.toReversed(),
      // The ID alone isn't enough, because the gateway counts from one again after a restart.
      ({ atMs, id }) => `${id} ${atMs}`,
      (item, news) => tell(item, news, names),
    )
    byId("below").hidden = !demo && story.length === 0
    byId("refreshes").hidden = !demo && refreshes.length === 0
    chart(refreshes, times)
  }
}

/** @param texts show how long a refresh typically took, and the longest one. */
function chart(all: readonly Refresh[], texts: NodeListOf<Element>): void {
  const refreshes = all.slice(-BARS)
  const times = refreshes.map(({ ms }) => ms).toSorted((a, b) => a - b)
  const most = times.at(-1) ?? null
  const typical = times[Math.floor(times.length / 2)] ?? null
  texts.forEach((text, at) => write(text, duration(at === 0 ? typical : most)))
  const bars = refreshes.map(({ ms }, at) => {
    // On a logarithmic scale, a refresh that waited for seconds doesn't flatten the others.
    const part = Math.log1p(ms) / Math.log1p(Math.max(most ?? 0, 100))
    return `M${at * 10 + 4} ${HEIGHT}v${-Math.max(3, Math.round(part * HEIGHT))}`
  })
  // All bars are one SVG path, because they move together.
  setAttributeIfChanged(byId("bars"), "d", bars.join(""))
}

function duration(ms: number | null): string {
  if (ms === null) return "–"
  return ms < 1_000 ? `${ms} ms` : `${(ms / 1_000).toFixed(1)} s`
}

type Names = ReadonlyMap<string, string>

export function memberNamesById(members: TimedDashboardState["members"]): Names {
  return new Map(members.map(({ id, name }) => [id, name]))
}

const inEachLanguage = (options: Intl.DateTimeFormatOptions) => ({
  en: new Intl.DateTimeFormat("en-GB", options),
  zh: new Intl.DateTimeFormat("zh-CN", options),
})
const TIMES = inEachLanguage({ timeStyle: "medium" })
const DAYS = inEachLanguage({
  day: "numeric",
  month: "short",
  hour: "2-digit",
  minute: "2-digit",
})

/** Returns the time of day, with the date if it isn't today. */
export function formatEventTime(ms: number): string {
  const isToday = new Date(ms).toDateString() === new Date().toDateString()
  return (isToday ? TIMES : DAYS)[currentLanguage()].format(ms)
}

/** Formats the times in a text of the server. */
export function withTimes(text: string): string {
  return text.replaceAll(/\{at:(\d{1,15})\}/g, (_, ms: string) => formatEventTime(Number(ms)))
}

export function memberDisplayName(who: string | null, names: Names): string | null {
  if (who === null) return null
  // The name of a device that left long ago isn't known. `who` is then its key, which means nothing
  // to users.
  return names.get(who) ?? (who.startsWith("z6Mk") ? localizedText("somebody") : who)
}

interface Told {
  readonly root: HTMLElement
  readonly time: HTMLElement
  readonly text: Text
  readonly source: HTMLElement
}

function newsItem(): Told {
  const [time, text, source] = [make("time"), new Text(), make("small")]
  return { root: make("li", {}, time, make("span", {}, text, source)), time, text, source }
}

function tell({ root, source, text, time }: Told, news: ActivityEntry, names: Names): void {
  const { atMs, ms, number, ours, what } = news
  const who = memberDisplayName(news.who, names) ?? localizedText("somebody")
  write(time, formatEventTime(atMs))
  const took = ms === null ? "" : localizedText("took", { time: duration(ms) })
  write(text, localizedText(`story.${what}`, { who, number, took }))
  write(source, news.isObserved === true ? ` (${localizedText("observed")})` : "")
  setAttributeIfChanged(root, "class", ours ? "ours" : what)
}
