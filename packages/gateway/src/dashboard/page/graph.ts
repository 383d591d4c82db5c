/**
 * Draws the cluster as a picture: the members around the login that they share. Decides how each
 * member is drawn and what moves. A refresh lock may take milliseconds, so it is shown long enough
 * to be seen.
 */

import { byId, ElementList, setAttributeIfChanged, write } from "./dom.ts"
import { shownRole, shownState } from "./members.ts"
import type { TimedDashboardState, Member, Refresh } from "./picture.ts"
import {
  isBesideLogin,
  labelPosition,
  shortenedName,
  SMALL_CLUSTER_MAX,
  distanceFromCenter,
  CENTER_RADIUS,
  NODE_RADIUS_MAX,
  type Place,
  layOutMembers,
  RADIUS,
  memberNodeRadius,
} from "./places.ts"
import { localizedText } from "./words.ts"

/** The size of the drawing, as in its `viewBox`. */
const DRAWN = { left: -285, top: -268, width: 570 }
const SECOND = 1_000
/** Matches if the user's system asks for less motion. */
const CALM = matchMedia("(prefers-reduced-motion: reduce)")

type Link = readonly [string, string]

export class Graph {
  readonly #picture = byId("picture")
  readonly #title = byId("graph-title")
  readonly #links = byId("links")
  readonly #deadLinks = byId("dead-links")
  readonly #nodes = new ElementList<Member, { root: Element }>(byId("nodes"), newNode)
  readonly #legend = byId("voters")
  readonly #login = byId("login")
  /** Marks the member that has the refresh lock. */
  readonly #lock = byId("lock")
  /** Shows the path of a refresh lock that is over already. */
  readonly #trip = byId("trip")
  readonly #wave = byId("wave")
  readonly #ring = byId("ring")
  readonly #left = byId("left")
  readonly #ends = byId("ends")
  readonly #number = byId("number")
  #places = new Map<string, Place>()
  #moving: readonly Animation[] = []
  #shownMs: number | null = null

  show(frame: TimedDashboardState): void {
    this.#lay(frame)
    this.#nodes.show(
      frame.members,
      ({ id }) => id,
      ({ root }, member) => this.#paint(root, member, frame),
    )
    setAttributeIfChanged(this.#login, "class", frame.stage)
    this.#legend.hidden = frame.members.every(({ isVoter }) => isVoter === undefined)
    this.#move(frame)
    write(this.#title, spoken(frame))
  }

  /** Places the members and their links. */
  #lay({ leader, links, members }: TimedDashboardState): void {
    const isMany = members.length > SMALL_CLUSTER_MAX
    const awake = new Set(members.filter(({ state }) => state === "up").map(({ id }) => id))
    const isLive = ([from, to]: Link): boolean => awake.has(from) && awake.has(to)
    const drawn = isMany ? links.filter((link) => link.includes(leader ?? "")) : links
    this.#places = layOutMembers(members)
    setAttributeIfChanged(
      this.#picture,
      "data-many",
      isMany ? "yes" : members.length === 1 ? "one" : "no",
    )
    setAttributeIfChanged(this.#links, "d", this.#lines(drawn.filter(isLive)))
    setAttributeIfChanged(this.#deadLinks, "d", this.#lines(drawn.filter((link) => !isLive(link))))
  }

  /** Updates the remaining time, also between two frames. */
  tick(frame: TimedDashboardState, nowMs: number): void {
    const { demo, generation, isOnStandby, life, stage } = frame
    const leftMs = life === null ? 0 : Math.max(0, life.untilMs - nowMs)
    const whole = life === null ? 1 : Math.max(1, life.untilMs - life.fromMs)
    setAttributeIfChanged(
      this.#ring,
      "stroke-dasharray",
      `${Math.min(1, leftMs / whole).toFixed(3)} 1`,
    )
    // No program needs a token now, and the next one that does gets one.
    const isAtRest = life !== null && leftMs === 0 && stage === "ready"
    const ended = isAtRest ? "atRest" : "expired"
    const none = demo && frame.epoch === 0 ? "unknown" : "noToken"
    const word = life === null ? none : leftMs === 0 ? ended : null
    write(this.#left, word === null ? formatCountdown(leftMs) : localizedText(word))
    write(this.#ends, word === null ? localizedText("valid") : "")
    const numbered = demo && generation > 0 ? localizedText("numbered", { number: generation }) : ""
    const number = isOnStandby === true ? localizedText("state.standby") : numbered
    write(this.#number, isAtRest ? localizedText("nextUse") : number)
    setAttributeIfChanged(this.#left, "y", isAtRest || number !== "" ? 2 : 10)
    setAttributeIfChanged(this.#left, "class", word === null ? "" : "word")
  }

  #paint(node: Element, member: Member, frame: TimedDashboardState): void {
    const part = (name: string): Element => node.querySelector(`.${name}`) ?? node
    const { demo, leader, members } = frame
    const { id, isVoter = false, name } = member
    const generation = member.generation ?? 0
    const count = members.length
    const size = memberNodeRadius(count)
    const place = this.#places.get(id) ?? { x: 0, y: 0 }
    const state = shownState(member, frame.generation)
    const isOdd = state !== "up" && state !== "ready"
    const note = isOdd
      ? localizedText(`state.${state}`)
      : demo && id === leader
        ? localizedText("leader")
        : null
    // If there are many members, those with the newest token show nothing about it, because the
    // middle of the picture stands for that token.
    const isPlain =
      generation === 0 || (count > SMALL_CLUSTER_MAX && generation === frame.generation)
    const hasToken = !isOdd && hasValidToken(member, frame)
    const sign = demo ? String(generation) : state === "behind" ? "…" : hasToken ? "✓" : ""
    // The leader in the demonstration. At a gateway, a member with a valid token.
    const isSolid = demo ? id === leader : hasToken
    setAttributeIfChanged(node, "transform", `translate(${place.x} ${place.y})`)
    setAttributeIfChanged(node, "data-state", state)
    setAttributeIfChanged(node, "data-solid", isSolid ? "yes" : "no")
    setAttributeIfChanged(node, "data-voter", isVoter ? "yes" : "no")
    // On the inner side, because a name may stand on the outer one.
    const corner = `translate(${place.x > 0 ? -30 : 30} -22)`
    setAttributeIfChanged(part("vote"), "transform", `scale(${size / NODE_RADIUS_MAX}) ${corner}`)
    write(part("vote text"), localizedText("vote"))
    setAttributeIfChanged(part("halo"), "r", size + 6)
    setAttributeIfChanged(part("body"), "r", size)
    write(part("number"), isPlain ? "" : sign)
    const isBeside = isBesideLogin(place, count)
    const [who, remark] = [shortenedName(name, isBeside), note === null ? "" : ` ${note}`]
    const position = labelPosition(place, size, count, isBeside ? who : who + remark)
    write(part("who"), who)
    write(part("note"), remark)
    // Beside the login, the note has a line of its own.
    setAttributeIfChanged(part("note"), "dy", isBeside ? "1.2em" : 0)
    if (isBeside) setAttributeIfChanged(part("note"), "x", position["x"] ?? 0)
    else part("note").removeAttribute("x")
    for (const [attribute, value] of Object.entries(position))
      setAttributeIfChanged(part("name"), attribute, value)
  }

  /** Returns all links as one path. */
  #lines(links: readonly Link[]): string {
    const ends = links.map((link) => link.map((id) => this.#places.get(id)))
    return ends.map(([a, b]) => (a && b ? `M${a.x} ${a.y}L${b.x} ${b.y}` : "")).join("")
  }

  /**
   * Shows each refresh once: it moves from the member that had the refresh lock to the middle, then
   * the new token moves to all members.
   */
  #move({ holder, refreshes }: TimedDashboardState): void {
    const newest = refreshes.at(-1)
    const isNew = newest !== undefined && this.#shownMs !== null && newest.atMs > this.#shownMs
    this.#shownMs = newest?.atMs ?? this.#shownMs ?? 0
    if (isNew) this.#play(newest)
    const place = holder === null ? null : this.#towards(holder)
    setAttributeIfChanged(this.#lock, "data-shown", place === null ? "no" : "yes")
    if (place !== null) this.#lock.style.transform = moved(place)
  }

  #play({ who }: Refresh): void {
    const at = who === null ? null : this.#towards(who)
    if (at === null || CALM.matches) return
    const edge = {
      x: (at.x * CENTER_RADIUS) / distanceFromCenter(at),
      y: (at.y * CENTER_RADIUS) / distanceFromCenter(at),
    }
    // End the old animations first. If one element had two, the graphics card couldn't draw them,
    // and the page itself would have to.
    for (const old of this.#moving) old.cancel()
    const [from, to] = [moved(at), moved(edge)]
    const trip = this.#trip.animate(
      {
        transform: [from, from, to, from, from],
        opacity: [0, 1, 1, 1, 0],
        offset: [0, 0.15, 0.5, 0.85, 1],
      },
      { duration: 1.4 * SECOND, easing: "ease-in-out" },
    )
    const wave = this.#wave.animate(
      {
        transform: [`scale(${CENTER_RADIUS / (RADIUS + NODE_RADIUS_MAX)})`, "scale(1)"],
        opacity: [0.5, 0],
      },
      { duration: SECOND, delay: 0.7 * SECOND, easing: "ease-out" },
    )
    this.#moving = [trip, wave]
  }

  /** Returns a place between the member and the middle, where nothing covers the mark. */
  #towards(id: string): Place | null {
    const place = this.#places.get(id)
    if (place === undefined) return null
    const part = 1 - (memberNodeRadius(this.#places.size) + 15) / distanceFromCenter(place)
    return { x: place.x * part, y: place.y * part }
  }
}

/** While this device uses its standby login, the page knows nothing about the others' token. */
function hasValidToken(member: Member, frame: TimedDashboardState): boolean {
  const { generation, isOnStandby = false, life, nowMs, stage } = frame
  const isValid = stage !== "relogin" && life !== null && life.untilMs > nowMs
  const hasIt = member.self || (!isOnStandby && (member.generation ?? 0) >= generation)
  return isValid && hasIt && member.isWitness !== true
}

function newNode(): { root: Element } {
  const root = byId("node").cloneNode(true) as Element
  root.removeAttribute("id")
  return { root }
}

/**
 * The scale of the drawing. It is remembered, because asking the browser in the middle of an update
 * would lay out the whole page.
 */
let scale = 1
new ResizeObserver(([picture]) => {
  if (picture !== undefined) scale = picture.contentRect.width / DRAWN.width
}).observe(byId("picture"))

/**
 * Returns the place in pixels. With other units the page itself would have to draw the motion,
 * instead of the graphics card.
 */
function moved({ x, y }: Place): string {
  return `translate(${(x - DRAWN.left) * scale}px, ${(y - DRAWN.top) * scale}px)`
}

/** Describes the picture for people who can't see it. */
function spoken(frame: TimedDashboardState): string {
  const each = frame.members.map((one) => {
    const role = shownRole(one, frame)
    const state = localizedText(`state.${shownState(one, frame.generation)}`)
    return `${one.name}${role === null ? "" : ` (${role})`}: ${state}`
  })
  return localizedText("told", { members: each.join(", ") })
}

export function formatCountdown(ms: number): string {
  const seconds = Math.ceil(ms / SECOND)
  const [hours, minutes] = [Math.floor(seconds / 3_600), Math.floor(seconds / 60) % 60]
  const rest = String(seconds % 60).padStart(2, "0")
  return hours === 0 ? `${minutes}:${rest}` : `${hours}:${String(minutes).padStart(2, "0")}:${rest}`
}
