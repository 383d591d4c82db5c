/** A Vitest reporter that saves the first unhandled error, which the JSON report leaves out. */

import { writeFileSync } from "node:fs"

import type { Reporter, Vitest } from "vitest/node"

export function unhandledErrorFile(report: string): string {
  return `${report}.unhandled`
}

// oxlint-disable-next-line import/no-default-export -- Vitest loads the default export.
export default class UnhandledErrorReporter implements Reporter {
  #file: string | null = null

  onInit({ config: { outputFile } }: Vitest): void {
    if (typeof outputFile === "string") this.#file = unhandledErrorFile(outputFile)
  }

  onTestRunEnd(_modules: unknown, [error]: readonly { readonly message: string }[]): void {
    if (error === undefined || this.#file === null) return
    // A promise can be rejected with any value, so there may be no message.
    writeFileSync(this.#file, error.message || "no message")
  }
}
