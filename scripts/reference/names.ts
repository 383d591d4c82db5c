/**
 * Finds names in the manual that the source doesn't have: error kinds and codes, causes, options
 * and fields. Comments don't count as source, because the generated pages are made from them.
 */

import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { ROOT } from "../../cluster/programs.ts"
import { COMMENT } from "./dead-references.ts"
import { kindsOfCodes } from "./errors.ts"

/** Names that the manual needs, and that quorate's code doesn't spell out. */
const FOREIGN: ReadonlySet<string> = new Set([
  // File formats of other programs.
  "consumer_secret",
  "expiry_time",
  "issued_at",
  "last_refresh",
  "oauth_token",
  "obtained_at",
  "updated_at",
  "NAME_ID",
  "NAME_SECRET",
  "SLACK_REFRESH_TOKEN",
  // Their settings and APIs.
  "addSignalListener",
  "auto_refresh_url",
  "autoUpdater",
  "claude_desktop_config",
  "imap_oauth_refresh_command",
  "middlewareStack",
  "oauth2_request_url",
  "nodeLinker",
  "packageAfterPrune",
  "powerMonitor",
  "quitAndInstall",
  "remoteName",
  "stop_grace_period",
  "terminationGracePeriodSeconds",
  "tokenHost",
  "CLOUDSDK_AUTH_TOKEN_HOST",
  // The test tools.
  "runIf",
  "GLEWLWYD_ROOT",
  "WINEPREFIX",
  // A file, and a table whose name is put together.
  "LICENSE",
  "quorate_records",
])

/**
 * `TIMEOUT`, `NO_QUORUM`, `no_quorum` or `minTtlMs`. A plain word can't be told from other text.
 */
const NAME = /^(?:[A-Z]{5,}|[A-Za-z][A-Za-z\d]*(?:_[A-Za-z\d]+)+|[a-z]+(?:[A-Z][a-z\d]*)+)$/
const SOURCES = "{src,packages/*/src,cluster/simulate,cluster/authorization-server}/**/*.{ts,json}"

export class SourceNames {
  readonly #words: ReadonlySet<string>
  readonly #kinds = kindsOfCodes()

  constructor() {
    const code = globSync(SOURCES, { cwd: ROOT })
      .map((path) => readFileSync(join(ROOT, path), "utf8").replaceAll(COMMENT, ""))
      .join("\n")
    const words = new Set(code.match(/\w+/g))
    // JSON has the fields of the status in snake case.
    const inJson = [...words].map((word) => word.replaceAll(/[A-Z]/g, "_$&").toLowerCase())
    this.#words = new Set([...words, ...inJson])
  }

  unknownIn(page: string): readonly string[] {
    const text = page.replaceAll(/^```[^]*?^```$/gm, "")
    return [...new Set([...this.#wrongKinds(text), ...this.#unknownWords(text)])]
  }

  /** Finds "kind `usage`" and "`TIMEOUT` (retryable)". */
  #wrongKinds(text: string): readonly string[] {
    const all = new Set([...this.#kinds.values()].flatMap((kinds) => [...kinds]))
    const named = [...text.matchAll(/\bkind `(\w+)`/g)].filter(([, kind = ""]) => !all.has(kind))
    const paired = [...text.matchAll(/`([A-Z_]+)` \(([a-z]+)\)/g)].filter(
      ([, code = "", kind = ""]) => this.#kinds.get(code)?.has(kind) === false,
    )
    return [...named, ...paired].map(([found]) => found)
  }

  #unknownWords(text: string): readonly string[] {
    const spans = [...text.matchAll(/`([^`\n]+)`/g)].map(([, span = ""]) => span)
    // Commands, paths and addresses have their own checks.
    const words = spans
      .filter((span) => !/[/=]|^[\w-]+ /.test(span))
      .flatMap((span) => {
        const isOption = /^(?:cluster|provider|session)\.\w+/.test(span)
        return (span.match(/\w+/g) ?? []).filter((word) => isOption || NAME.test(word))
      })
    return words.filter(
      (word) => !this.#words.has(word) && !FOREIGN.has(word) && !/^http_\d+$/.test(word),
    )
  }
}
