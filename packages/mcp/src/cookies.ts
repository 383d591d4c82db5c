/**
 * Sends the MCP server's cookies back to that server only. They are kept in memory. A load balancer
 * uses them to send all requests of a session to the same machine.
 */

/** More than any load balancer sets. */
const COUNT_MAX = 50
const LENGTH_MAX = 4_096

export class Cookies {
  readonly #values = new Map<string, string>()

  /** The header `Cookie`, or undefined if there is none. */
  get header(): string | undefined {
    const pairs = [...this.#values].map((pair) => pair.join("="))
    return pairs.length === 0 ? undefined : pairs.join("; ")
  }

  /** @param lines the headers `Set-Cookie` of a response. */
  remember(lines: readonly string[] = []): void {
    for (const line of lines) {
      const [, name = "", value = "", rest = ""] = /^\s*([^=;\s]+)=([^;]*)(.*)$/.exec(line) ?? []
      const ends = /;\s*expires=([^;]+)/i.exec(rest)?.[1]
      const isOver = /;\s*max-age=(?:0|-\d+)\b/i.test(rest) || Date.parse(ends ?? "") < Date.now()
      this.#values.delete(name)
      const isKept = name !== "" && line.length <= LENGTH_MAX && this.#values.size < COUNT_MAX
      if (isKept && !isOver) this.#values.set(name, value.trim())
    }
  }
}
