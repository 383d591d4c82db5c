/**
 * Changes single members of an object in a JSON text and leaves every other character as it is:
 * the order, the indentation, comments, and numbers that JavaScript cannot hold.
 */

import { type MemberSpan, parseJsonFile } from "../../../../src/core/base/loose-json.ts"
import { isJsonObject, resolveJsonPointer } from "../../../../src/core/oauth/json.ts"

/**
 * @param at a JSON Pointer to the object.
 * @param changes the new values by name. Undefined removes the member. A new name is added at the
 *   end.
 * @returns null if there is no object at `at`.
 */
export function editJsonProperties(
  text: string,
  at: string | undefined,
  changes: Readonly<Record<string, unknown>>,
): string | null {
  let changed = text
  for (const [name, value] of Object.entries(changes)) {
    const parsed = parseJsonFile(changed)
    const object = parsed.ok ? resolveJsonPointer(parsed.value.root, at) : undefined
    const span = parsed.ok && isJsonObject(object) ? parsed.value.spans.get(object) : undefined
    if (span === undefined) return null
    changed = withMember(changed, span.start, span.members, name, value)
  }
  return changed
}

function withMember(
  text: string,
  objectStart: number,
  members: readonly MemberSpan[],
  name: string,
  value: unknown,
): string {
  const splice = (from: number, to: number, inserted = ""): string =>
    text.slice(0, from) + inserted + text.slice(to)
  // Of two members with the same name, the last one counts.
  const index = members.map((one) => one.name).lastIndexOf(name)
  const [member, next, last] = [members[index], members[index + 1], members.at(-1)]
  if (value === undefined) {
    if (member === undefined) return text
    if (member.comma !== null) {
      const isAdjacent = next !== undefined && text.slice(member.comma + 1, next.from).trim() === ""
      return splice(member.from, isAdjacent ? next.from : member.comma + 1)
    }
    const comma = members[index - 1]?.comma ?? member.from
    // A comment between the comma and the member stays.
    const between = text.slice(comma + 1, member.from)
    return splice(comma, member.end, between.trim() === "" ? "" : between)
  }
  if (member !== undefined) return splice(member.start, member.end, asciiJson(value))
  if (last === undefined)
    return splice(objectStart + 1, objectStart + 1, `${asciiJson(name)}:${asciiJson(value)}`)
  // Give the new member the same spacing as the one before it.
  const indent = text.slice(text.slice(0, last.from).trimEnd().length, last.from)
  const colon = text.slice(last.nameEnd, last.start)
  return splice(last.end, last.end, `,${indent}${asciiJson(name)}${colon}${asciiJson(value)}`)
}

/** Escapes all characters beyond ASCII, because the file's encoding may not have them. */
function asciiJson(value: unknown): string {
  return JSON.stringify(value).replaceAll(
    /[\u0080-\uffff]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  )
}
