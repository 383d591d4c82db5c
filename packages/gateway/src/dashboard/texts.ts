/**
 * The library's texts for the page. The library writes times in this machine's time zone, and the
 * browser may be in another. So each time becomes a mark, which the page formats.
 */

import { stageTexts } from "#api/texts"
import type { ClusterStatus } from "#api/types"
import type { Language } from "./page/picture.ts"

export type Texts = ReturnType<typeof stageTexts>

/** Returns what the library says in each language of the page. */
export function inEachLanguage<T>(
  say: (language: "en" | "zh-Hans") => T,
): Readonly<Record<Language, T>> {
  return { en: say("en"), zh: say("zh-Hans") }
}

export function timeMark(ms: number): string {
  return `{at:${Math.round(ms)}}`
}

export function withTimeMark(text: string, ms: number | null = null): string {
  return ms === null ? text : text.replace("{time}", timeMark(ms))
}

/** Returns the texts that describe this status. */
export function textsFor({ nextAttemptAt, stopsAt }: ClusterStatus, language: string): Texts {
  const { precautions, titles, ...texts } = stageTexts(language)
  // The resend must have time to finish.
  const stayOn = withTimeMark(precautions["stay-on"], nextAttemptAt && nextAttemptAt + 60_000)
  return {
    ...texts,
    titles: { ...titles, ending: withTimeMark(titles.ending, stopsAt) },
    precautions: { ...precautions, "stay-on": stayOn },
  }
}
