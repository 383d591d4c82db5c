/**
 * Shows the newest entries of the Raft log, with their refresh parameters and the members that
 * store them.
 */

import {
  byId,
  ElementList,
  make,
  put,
  write,
} from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import { nameOf, namesOf } from "../../../../packages/gateway/src/dashboard/page/lists.ts"
import { say } from "../../../../packages/gateway/src/dashboard/page/words.ts"
import type { DemoFrame, Line } from "../picture.ts"

const DOTS_MAX = 9

type Names = ReadonlyMap<string, string>

export class Log {
  readonly #log = new ElementList<Line, EntryItem>(byId("log"), lineItem)

  show({ log, members }: DemoFrame): void {
    const names = namesOf(members)
    this.#log.show(
      log.toReversed(),
      ({ index, term }) => `${index}.${term}`,
      (item, line) => writeEntry(item, line, names),
    )
  }
}

interface EntryItem {
  readonly root: HTMLLIElement
  readonly term: Text
  readonly text: Text
  readonly held: HTMLElement
  readonly dots: Text
}

function lineItem({ index }: Line): EntryItem {
  const [term, text, dots] = [new Text(), new Text(), new Text()]
  const position = [make("b", {}, String(index)), make("small", {}, term)]
  const held = make("i", {}, dots)
  return { root: make("li", {}, ...position, make("span", {}, text), held), term, text, held, dots }
}

function writeEntry({ dots, held, root, term, text }: EntryItem, line: Line, names: Names): void {
  const { cause, epoch, generation, held: on, kind, late } = line
  const number = kind === "login" ? epoch : generation
  const who = nameOf(line.who, names)
  write(term, say("term", { number: line.term }))
  // For example `found_unsent`.
  const why = cause?.replaceAll("_", " ") ?? null
  write(text, say(`log.${late ? "late" : kind}`, { who, number, cause: why }))
  put(root, "class", late ? "late" : kind)
  const isLost = on?.length === 0
  put(root, "data-lost", isLost ? "yes" : "no")
  const members = (on ?? []).map((one) => names.get(one) ?? one).join(", ")
  put(held, "title", isLost ? say("overwritten") : say("held", { members }))
  write(dots, on === null ? "" : share(on.length, names.size))
}

function share(held: number, all: number): string {
  if (all > DOTS_MAX) return `${held}/${all}`
  return "●".repeat(held) + "○".repeat(Math.max(0, all - held))
}
