/** Warns a developer about a call that still works, in Node and in browsers. */

const warned = new Set<string>()

/** Emits one warning for each `topic` in a process. */
export function warnOnce(message: string, code: string, topic: string = code): void {
  if (warned.has(topic)) return
  warned.add(topic)
  const text = `quorate: ${message}`
  if (typeof globalThis.process?.emitWarning === "function") process.emitWarning(text, { code })
  // oxlint-disable-next-line no-console -- Pages have no other place for a warning.
  else console.warn(text)
}
