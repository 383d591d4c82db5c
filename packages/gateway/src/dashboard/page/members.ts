/** Shows the members as a table, with the state of each device. */

import { byId, ElementList, make, setAttributeIfChanged, write } from "./dom.ts"
import { formatEventTime, withTimes } from "./lists.ts"
import type { TimedDashboardState, Member } from "./picture.ts"
import { localizedText, currentLanguage } from "./words.ts"

export interface Row {
  readonly root: HTMLTableRowElement
  readonly name: HTMLElement
  readonly role: HTMLElement
  readonly state: HTMLElement
  readonly stateCell: HTMLElement
}

/**
 * Returns the state of a device as visitors see it. A device that doesn't have the newest token yet
 * is `behind`, which the page shows as "catching up".
 */
export function shownState(
  { generation, isOnStandby = false, isWitness = false, stage, state }: Member,
  newest: number,
): string {
  if (state !== "up") return state
  if (isOnStandby && stage === "ready") return "standby"
  if (stage !== null) return stage
  return !isWitness && generation !== null && generation < newest ? "behind" : "up"
}

/** Only the demonstration shows the leader. Null if there is no role to show. */
export function shownRole({ id, isVoter }: Member, frame: TimedDashboardState): string | null {
  if (isVoter === undefined) return null
  if (frame.demo && id === frame.leader) return localizedText("leader")
  return localizedText(isVoter ? "voter" : "learner")
}

export class Members {
  readonly #rows = new ElementList<Member, Row>(
    document.querySelector("#members tbody") ?? byId("members"),
    (member) => this.row(member),
  )
  readonly #box = byId("rows")
  readonly #clients = byId("clients")
  readonly #update = byId("update")
  readonly #storage = byId("storage")

  show(frame: TimedDashboardState): void {
    const members = frame.members.filter(({ isUnlisted }) => isUnlisted !== true)
    this.#rows.show(
      members,
      ({ id }) => id,
      (row, member) => this.write(row, member, frame),
    )
    const rows = String(members.length + 1)
    const { style } = this.#box
    if (style.getPropertyValue("--rows") !== rows) style.setProperty("--rows", rows)
    const { clients = [] } = frame
    write(this.#clients, localizedText("clients", { names: clients.join(", ") }))
    this.#clients.hidden = clients.length === 0
    const outdated = members.filter(({ isOutdated }) => isOutdated === true)
    write(
      this.#update,
      localizedText("update", { who: outdated.map(({ name }) => name).join(", ") }),
    )
    this.#update.hidden = outdated.length === 0
    write(this.#storage, withTimes(frame.storageFailure?.[currentLanguage()] ?? ""))
    this.#storage.hidden = frame.storageFailure === undefined
  }

  protected row(_member: Member): Row {
    const [name, role, state] = [make("span"), make("span"), make("span")]
    const stateCell = make("td", {}, state)
    const heading = make("th", { scope: "row" }, make("label", {}, name))
    const root = make("tr", {}, heading, make("td", {}, role), stateCell)
    return { root, name, role, state, stateCell }
  }

  protected write(row: Row, member: Member, frame: TimedDashboardState): void {
    const shown = shownState(member, frame.generation)
    write(row.name, member.name)
    write(row.role, shownRole(member, frame) ?? "–")
    const { said, silentSinceMs } = member
    const state = withTimes(said?.[currentLanguage()] ?? localizedText(`state.${shown}`))
    const since = silentSinceMs && localizedText("silent", { time: formatEventTime(silentSinceMs) })
    write(row.state, since ? `${state} (${since})` : state)
    setAttributeIfChanged(
      row.root,
      "title",
      member.release === undefined ? "" : `quorate ${member.release}`,
    )
    setAttributeIfChanged(row.stateCell, "data-state", shown)
  }
}
