/**
 * The table of members with their tokens, and the actions for one of them. Decides which member is
 * selected: the first leader, until the user selects another.
 */

import {
  byId,
  make,
  setAttributeIfChanged,
  write,
} from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import { Members, type Row } from "../../../../packages/gateway/src/dashboard/page/members.ts"
import { draw } from "../../../../packages/gateway/src/dashboard/page/page.ts"
import type { Member } from "../../../../packages/gateway/src/dashboard/page/picture.ts"
import { localizedText } from "../../../../packages/gateway/src/dashboard/page/words.ts"
import { type DemoFrame, type DemoMember, MEMBER_ACTIONS } from "../picture.ts"
import { Buttons } from "./buttons.ts"

const SELECTED = "quorate.selected"

interface HarmedRow extends Row {
  readonly radio: HTMLInputElement
  readonly number: Text
}

export class HarmedMembers extends Members {
  readonly #picture = byId("nodes")
  readonly #title = make("h2", { id: "harm-title" })
  readonly #buttons = new Buttons("harm-title", MEMBER_ACTIONS, (action) => ({
    do: action,
    who: this.#selected,
  }))
  #selected = sessionStorage.getItem(SELECTED) ?? ""
  #ids: readonly string[] = []

  constructor() {
    super()
    byId("rows").after(this.#title, this.#buttons.root)
    this.#picture.addEventListener("click", ({ target }) => {
      const at = [...this.#picture.children].findIndex((node) => node.contains(target as Node))
      this.#select(this.#ids[at] ?? this.#selected)
      draw()
    })
  }

  override show(frame: DemoFrame): void {
    this.#ids = frame.members.map(({ id }) => id)
    if (!this.#ids.includes(this.#selected)) this.#select(frame.leader ?? this.#ids[0] ?? "")
    super.show(frame)
    write(this.#title, localizedText("selected", { who: this.#selected }))
    this.#buttons.show(frame)
  }

  /** Marks the selected member in the picture, once that is drawn. */
  showInPicture(): void {
    for (const [at, node] of [...this.#picture.children].entries())
      setAttributeIfChanged(node, "data-chosen", this.#ids[at] === this.#selected ? "yes" : "no")
  }

  protected override row(member: Member): HarmedRow {
    const row = super.row(member)
    const radio = make("input", { type: "radio", name: "member", value: member.id })
    radio.addEventListener("change", () => {
      this.#select(member.id)
      draw()
    })
    const number = new Text()
    row.root.querySelector("label")?.prepend(radio)
    row.stateCell.before(make("td", {}, make("span", {}, number)))
    return { ...row, radio, number }
  }

  protected override write(row: HarmedRow, member: DemoMember, frame: DemoFrame): void {
    super.write(row, member, frame)
    row.radio.checked = member.id === this.#selected
    const { generation, hasOldLogin } = member
    write(row.number, hasOldLogin ? localizedText("oldLogin") : String(generation ?? "–"))
  }

  #select(id: string): void {
    this.#selected = id
    sessionStorage.setItem(SELECTED, id)
  }
}
