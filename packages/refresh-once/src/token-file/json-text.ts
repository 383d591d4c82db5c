/**
 * Changes single members of an object in a JSON text and leaves every other character as it is: the
 * order, the indentation, and numbers that JavaScript cannot hold.
 *
 * `adopt` changes values with `moves/documents.ts`, which reads four formats. `quorate/file` can't
 * use that code, because it depends on other packages and can't add a member to a JSON object.
 */

interface Member {
  readonly name: string
  /** Where the name begins and ends. In a list, both are where the value begins. */
  readonly from: number
  readonly nameEnd: number
  /** Where the value begins and ends. */
  readonly start: number
  readonly end: number
}

/** A whole string, a bracket, or anything between them. */
const PART = /"[^"\\]*(?:\\.[^"\\]*)*"|[{[]|[\]}]|[^\s"{}[\],:]+|[\s,:]+/y

/**
 * @param text valid JSON.
 * @param path names of the members that lead to the object. Members of a list have numbers.
 * @param changes the new values by name. Undefined removes the member. A new name is added at the
 *   end.
 * @returns null if there is no object at `path`.
 */
export function withMembers(
  text: string,
  path: readonly string[],
  changes: Readonly<Record<string, unknown>>,
): string | null {
  let at = skipSpace(text, 0)
  for (const name of path) {
    const member = /[{[]/.test(text[at] ?? "") ? lastOf(membersOf(text, at), name) : undefined
    if (member === undefined) return null
    at = member.start
  }
  if (text[at] !== "{") return null
  let changed = text
  for (const [name, value] of Object.entries(changes))
    changed = withMember(changed, at, name, value)
  return changed
}

function withMember(text: string, at: number, name: string, value: unknown): string {
  const members = membersOf(text, at)
  const member = lastOf(members, name)
  if (value === undefined) return member === undefined ? text : without(text, members, member)
  const json = JSON.stringify(value)
  if (member !== undefined) return text.slice(0, member.start) + json + text.slice(member.end)
  const last = members.at(-1)
  if (last === undefined)
    return `${text.slice(0, at + 1)}${JSON.stringify(name)}:${json}${text.slice(at + 1)}`
  // Give the new member the same spaces as the one before it.
  const before = /\s*$/.exec(text.slice(0, last.from))?.[0] ?? ""
  const colon = text.slice(last.nameEnd, last.start)
  const added = `,${before}${JSON.stringify(name)}${colon}${json}`
  return text.slice(0, last.end) + added + text.slice(last.end)
}

function without(text: string, members: readonly Member[], member: Member): string {
  const index = members.indexOf(member)
  const [previous, next] = [members[index - 1], members[index + 1]]
  if (next !== undefined) return text.slice(0, member.from) + text.slice(next.from)
  return text.slice(0, previous?.end ?? member.from) + text.slice(member.end)
}

/** Returns the last member with this name, because `JSON.parse` uses that one too. */
function lastOf(members: readonly Member[], name: string): Member | undefined {
  return members.filter((member) => member.name === name).at(-1)
}

/** @param at where the object begins, or a list, whose members have their numbers as names. */
function membersOf(text: string, at: number): readonly Member[] {
  const members: Member[] = []
  const isList = text[at] === "["
  let from = skipSpace(text, at + 1)
  while (isList ? (text[from] ?? "]") !== "]" : text[from] === '"') {
    const nameEnd = isList ? from : endOfValue(text, from)
    const start = isList ? from : skipSpace(text, skipSpace(text, nameEnd) + 1)
    const end = endOfValue(text, start)
    const name = isList ? `${members.length}` : (JSON.parse(text.slice(from, nameEnd)) as string)
    members.push({ name, from, nameEnd, start, end })
    from = skipSpace(text, end)
    if (text[from] === ",") from = skipSpace(text, from + 1)
  }
  return members
}

function endOfValue(text: string, start: number): number {
  let depth = 0
  PART.lastIndex = start
  for (;;) {
    const part = PART.exec(text)?.[0]
    if (part === undefined) return text.length
    if (part === "{" || part === "[") depth += 1
    else if (part === "}" || part === "]") depth -= 1
    if (depth === 0) return PART.lastIndex
  }
}

function skipSpace(text: string, at: number): number {
  // A byte order mark counts as a space.
  return text.length - text.slice(at).trimStart().length
}
