const warned = new Set<string>()

/** Emits each message once in a process. */
export function warnOnce(message: string, code: string): void {
  if (warned.has(message)) return
  warned.add(message)
  process.emitWarning(`refresh-once: ${message}`, { code })
}
