/** Warns a developer about a call that still works, in Node and in browsers. */

const warned = new Set<string>()

/** Emits one warning for each `code` in a process. */
export function warnOnce(message: string, code: string): void {
  if (warned.has(code)) return
  warned.add(code)
  const text = `quorate: ${message}`
  if (typeof globalThis.process?.emitWarning === "function") process.emitWarning(text, { code })
  // oxlint-disable-next-line no-console -- Pages have no other place for a warning.
  else console.warn(text)
}
