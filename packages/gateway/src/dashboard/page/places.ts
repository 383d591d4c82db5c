/**
 * Where each member is in the picture and how large it is, in the units of the drawing. The login
 * is in the middle.
 */

import type { Member } from "./picture.ts"

export const RADIUS = 205
/** The radius of the login in the middle. */
export const CENTER_RADIUS = 74
export const NODE_RADIUS_MAX = 34
/**
 * If there are more members than this, names are next to their members, and only the leader's links
 * are drawn.
 */
export const SMALL_CLUSTER_MAX = 9

/** A label may reach this far from the middle, sideways. */
const LABEL_X_MAX = 300
/** The width of a Latin letter on a phone. */
const LETTER_WIDTH = 13
/** A name has room for this many Latin letters, and for fewer beside the login. */
const LETTERS_MAX = { usual: 18, beside: 13 }

export interface Place {
  readonly x: number
  readonly y: number
}

export function distanceFromCenter({ x, y }: Place): number {
  return Math.hypot(x, y) || 1
}

export function memberNodeRadius(count: number): number {
  return Math.min(
    NODE_RADIUS_MAX,
    Math.round(RADIUS * Math.sin(Math.PI / Math.max(count, 3)) * 0.6),
  )
}

export function layOutMembers(members: readonly Member[]): Map<string, Place> {
  // A single device is close to its login.
  const radius = members.length === 1 ? CENTER_RADIUS + NODE_RADIUS_MAX + 14 : RADIUS
  return new Map(
    members.map(({ id }, at) => {
      const angle = (2 * Math.PI * at) / members.length - Math.PI / 2
      const place = {
        x: Math.round(radius * Math.cos(angle)),
        y: Math.round(radius * Math.sin(angle)),
      }
      return [id, place]
    }),
  )
}

/** Most other scripts are twice as wide as Latin letters. */
function lettersOf(text: string): number {
  return text.replaceAll(/[^ -ɏ…]/gu, "__").length
}

/** True if the member's label is level with the login, where it has little room. */
export function isBesideLogin({ y }: Place, count: number): boolean {
  return count <= SMALL_CLUSTER_MAX && Math.abs(y) < RADIUS / 4
}

export function shortenedName(name: string, isBeside: boolean): string {
  const room = LETTERS_MAX[isBeside ? "beside" : "usual"]
  if (lettersOf(name) <= room) return name
  const characters = Array.from(name)
  while (lettersOf(characters.join("")) >= room) characters.pop()
  return `${characters.join("")}…`
}

/**
 * Puts a name on the side away from the middle, because the refresh lock moves through the middle.
 */
export function labelPosition(
  place: Place,
  size: number,
  count: number,
  text: string,
): Readonly<Record<string, string | number>> {
  const { x, y } = place
  const width = lettersOf(text) * LETTER_WIDTH
  const excess = Math.min(Math.abs(x), Math.max(0, Math.abs(x) + width / 2 - LABEL_X_MAX))
  const middle = {
    x: -Math.sign(x) * excess,
    y: y < 0 ? -size - 14 : size + 24,
    "text-anchor": "middle",
  }
  if (count <= SMALL_CLUSTER_MAX || Math.abs(x) < RADIUS / 8) return middle
  const part = (size + 8) / distanceFromCenter(place)
  return { x: x * part, y: y * part + 4, "text-anchor": x < 0 ? "end" : "start" }
}
