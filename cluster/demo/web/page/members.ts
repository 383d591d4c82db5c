/**
 * The table of members with their tokens, and the actions for one of them. Decides which member is
 * selected, and which actions fit its state.
 */

import {
  byId,
  make,
  setAttributeIfChanged,
  write,
} from "../../../../packages/gateway/src/dashboard/page/dom.ts"
import { Members, type Row } from "../../../../packages/gateway/src/dashboard/page/members.ts"
import type {
  TimedDashboardState,
  Member,
} from "../../../../packages/gateway/src/dashboard/page/picture.ts"
import { localizedText } from "../../../../packages/gateway/src/dashboard/page/words.ts"
import type { Order } from "../picture.ts"

const ORDERS = ["kill", "freeze", "cut", "sleep", "ask"] as const
const UNDONE: ReadonlySet<string> = new Set(["cut", "frozen", "killed", "asleep"])

interface HarmedRow extends Row {
  readonly radio: HTMLInputElement
  readonly note: Text
  readonly number: Text
}

export class HarmedMembers extends Members {
  readonly #bar = byId("harm")
  readonly #order: (order: Order) => void
  readonly #chose: () => void
  /** The member that the user selected. Until then the leader is selected. */
  #choice: string | null = null
  #shown: string | null = null
  #drawn = ""

  constructor(order: (order: Order) => void, chose: () => void) {
    super()
    this.#order = order
    this.#chose = chose
  }

  choose(id: string): void {
    this.#choice = id
    this.#chose()
  }

  /** Marks the selected member in the picture, too. */
  showIn(picture: Element, { members }: TimedDashboardState): void {
    for (const [at, { id }] of members.entries()) {
      const node = picture.children[at]
      if (node !== undefined)
        setAttributeIfChanged(node, "data-chosen", id === this.#shown ? "yes" : "no")
    }
  }

  override show(frame: TimedDashboardState): void {
    const { leader, members } = frame
    const isKnown = members.some(({ id }) => id === this.#choice)
    this.#shown = isKnown ? this.#choice : (leader ?? members[0]?.id ?? null)
    super.show(frame)
    const chosen = members.find(({ id }) => id === this.#shown)
    if (chosen !== undefined) this.#act(chosen)
  }

  protected override row(member: Member): HarmedRow {
    const row = super.row(member)
    const radio = make("input", { type: "radio", name: "member" })
    radio.addEventListener("change", () => this.choose(member.id))
    const [note, number] = [new Text(), new Text()]
    row.root.querySelector("label")?.prepend(radio)
    row.root.querySelector("label")?.append(make("i", {}, note))
    row.stateCell.before(make("td", { class: "number" }, make("span", {}, number)))
    return { ...row, radio, note, number }
  }

  protected override write(row: HarmedRow, member: Member, frame: TimedDashboardState): void {
    super.write(row, member, frame)
    const isLeader = member.role === "leader" && member.state !== "killed"
    row.radio.checked = member.id === this.#shown
    write(row.note, isLeader ? ` ${localizedText("leader")}` : "")
    write(row.number, member.generation === null ? "–" : String(member.generation))
  }

  /**
   * Only redraws the buttons if the actions have changed. Otherwise a button could disappear just
   * before the user clicks it.
   */
  #act({ id, name, state }: Member): void {
    const able = state === "up" ? ORDERS : UNDONE.has(state) ? (["undo"] as const) : []
    const drawn = `${id} ${state} ${localizedText("do.kill")}`
    if (drawn === this.#drawn) return
    this.#drawn = drawn
    const hadFocus = this.#bar.contains(document.activeElement)
    const buttons = able.map((one) => {
      const text = localizedText(one === "undo" ? `undo.${state}` : `do.${one}`)
      const button = make("button", { type: "button", "data-do": one }, text)
      button.addEventListener("click", () => {
        // Select this member. Otherwise the buttons would switch to the next leader.
        this.choose(id)
        this.#order({ do: one, who: id })
      })
      return button
    })
    this.#bar.replaceChildren(make("strong", {}, name), ...buttons)
    setAttributeIfChanged(this.#bar, "aria-label", name)
    if (hadFocus) buttons[0]?.focus()
  }
}
