/** The name that a device gets if another member has its own. */

export function numberedName(name: string, number: number): string {
  // A name has at most 64 characters, and must not end with half an emoji.
  return `${name.slice(0, 60).replace(/[\uD800-\uDBFF]$/, "")}-${number}`
}
