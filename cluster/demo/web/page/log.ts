/**
 * Shows the newest entries of the Raft log, with their refresh parameters and the members that
 * store them.
 */

import {
  byId,
  ElementList,
  make,
  setAttributeIfChanged,
  write,
} from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import {
  memberDisplayName,
  memberNamesById,
} from "../../../../packages/gateway/src/dashboard/page/lists.ts"
import { localizedText } from "../../../../packages/gateway/src/dashboard/page/words.ts"
import type { DemoFrame, Line } from "../picture.ts"

const DOTS_MAX = 9

type Names = ReadonlyMap<string, string>

export class Log {
  readonly #log = new ElementList<Line, EntryItem>(byId("log"), lineItem)

  show({ log, members }: DemoFrame): void {
    const names = memberNamesById(members)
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
  const who = memberDisplayName(line.who, names)
  write(term, localizedText("term", { number: line.term }))
  const word = late ? "late" : kind === "report" ? cause : kind
  write(text, localizedText(`log.${word}`, { who, number }))
  setAttributeIfChanged(root, "class", late ? "late" : kind)
  const isLost = on?.length === 0
  setAttributeIfChanged(root, "data-lost", isLost ? "yes" : "no")
  const members = (on ?? []).map((one) => names.get(one) ?? one).join(", ")
  setAttributeIfChanged(
    held,
    "title",
    isLost ? localizedText("overwritten") : localizedText("held", { members }),
  )
  write(dots, on === null ? "" : share(on.length, names.size))
}

function share(held: number, all: number): string {
  if (all > DOTS_MAX) return `${held}/${all}`
  return "●".repeat(held) + "○".repeat(Math.max(0, all - held))
}
