/** The results of the trial, as a text that its user can publish. */

import { spawnSync } from "node:child_process"
import { release } from "node:os"

import packageJson from "../../package.json" with { type: "json" }

/** Thrown by a step that this system can't run. */
export class Skipped extends Error {}

const DETAIL_MAX = 600

export class Report {
  readonly #stop: AbortSignal
  readonly #hidden: readonly (readonly [name: string, text: string])[]
  readonly #lines: string[] = []
  hasFailed = false

  /** @param hidden texts that identify the user, by the names that replace them. */
  constructor(stop: AbortSignal, url: string | null, hidden: Readonly<Record<string, string>>) {
    this.#stop = stop
    const ofUrl = privatePartsOf(url).map((text) => ["URL", text] as const)
    // One text may contain another.
    this.#hidden = [...ofUrl, ...Object.entries(hidden)]
      .filter(([, text]) => text.length > 2)
      .toSorted(([, a], [, b]) => b.length - a.length)
  }

  /** @returns true if the step has succeeded. */
  async step(name: string, work: () => Promise<void>): Promise<boolean> {
    const startedAtMs = performance.now()
    try {
      if (this.#stop.aborted) throw new Skipped("interrupted")
      process.stderr.write(`${name}...\n`)
      await work()
      this.#add("ok", `${name} (${((performance.now() - startedAtMs) / 1_000).toFixed(1)} s)`)
      return true
    } catch (error) {
      const isSkipped = error instanceof Skipped
      this.hasFailed ||= !isSkipped || this.#stop.aborted
      this.#add(isSkipped ? "skipped" : "FAILED", `${name}: ${this.#detail(error)}`)
      return false
    }
  }

  /** Names something that remains after the trial. The text isn't searched for private parts. */
  left(what: string): void {
    this.#add("left", what)
  }

  text(): string {
    const { arch, platform, versions } = process
    const system = [`${platform} ${release()} ${arch}`, `Node ${versions.node}`]
    const programs = [versionOf("git", "--version") ?? "no git", versionOf("ssh", "-V") ?? "no ssh"]
    return [
      `Trial of quorate ${packageJson.version}`,
      [...system, ...programs].join("; "),
      ...this.#lines,
      "Not tried: the service, a sleep, the local network, and a hosted authorization server.\n",
    ].join("\n")
  }

  #add(result: string, text: string): void {
    this.#lines.push(`${result.padEnd(8)}${text}`)
  }

  #detail(error: unknown): string {
    const text = this.#hidden.reduce(
      (rest, [name, hidden]) => rest.replaceAll(hidden, `<${name}>`),
      error instanceof Error ? error.message : String(error),
    )
    return text.replaceAll(/\s+/g, " ").trim().slice(0, DETAIL_MAX)
  }
}

/** git and SSH quote single parts of a URL, and its user name may be an access token. */
function privatePartsOf(url: string | null): readonly string[] {
  if (url === null) return []
  const parts = url.split(/[@:/\\?&=]+/)
  return [url, ...parts.filter((part) => !/^(?:git|https?|ssh|file|endpoint|region)$/.test(part))]
}

/** Null if the program isn't in the PATH. */
export function versionOf(program: string, option: string): string | null {
  const { status, stderr, stdout } = spawnSync(program, [option], { encoding: "utf8" })
  return status === 0 ? `${stdout}${stderr}`.split(/[,\r\n]/)[0]! : null
}
