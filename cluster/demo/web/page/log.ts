/** Shows what the members agreed on: the newest entries of their log, and which disks have each. */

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
  readonly #log = new ElementList<Line, Agreed>(byId("log"), lineItem)

  show({ log, members }: DemoFrame): void {
    const names = namesOf(members)
    this.#log.show(
      log.toReversed(),
      ({ index, term }) => `${index}.${term}`,
      (item, line) => agree(item, line, names),
    )
  }
}

interface Agreed {
  readonly root: HTMLLIElement
  readonly at: HTMLElement
  readonly text: Text
  readonly held: HTMLElement
  readonly dots: Text
}

function lineItem({ index }: Line): Agreed {
  const [at, text, dots] = [make("b", {}, String(index)), new Text(), new Text()]
  const held = make("i", {}, dots)
  return { root: make("li", {}, at, make("span", {}, text), held), at, text, held, dots }
}

function agree({ at, dots, held, root, text }: Agreed, line: Line, names: Names): void {
  const { cause, epoch, generation, held: on, kind, late } = line
  const number = kind === "login" ? epoch : generation
  const who = nameOf(line.who, names)
  put(at, "title", say("term", { number: line.term }))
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
