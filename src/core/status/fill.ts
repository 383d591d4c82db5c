/** Fills in the placeholders of a text, such as `{device}`. */

import { sanitizeLine } from "../base/errors.ts"

export type Placeholders = Readonly<Record<string, string>>

/** Other people chose the names of devices, so they are made safe for terminals and logs. */
export function fill(text: string, values: Placeholders): string {
  return text.replaceAll(/\{(\w+)\}/g, (whole, name: string) => sanitizeLine(values[name] ?? whole))
}
