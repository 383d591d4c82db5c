// `adopt` and `release` change one entry of a program's file. Every other entry keeps its bytes,
// however much it resembles that one.

import { writeFileSync } from "node:fs"
import { join } from "node:path"

import * as fc from "fast-check"
import { expect, test } from "vitest"

import { planFileChange } from "../src/commands/gateway/planned-change.ts"
import {
  gatewayUrlsOf,
  planLoginRelease,
  planTokenUrlRestore,
} from "../src/commands/gateway/released-file.ts"
import { documentOf } from "../../gateway/src/moves/documents.ts"
import { directory } from "../../../test/session/profiles.ts"

const GATEWAY = "http://127.0.0.1:7867/oauth/token"
const PLACEHOLDER = "quorate-refresh-ours"
const [FUTURE, PAST] = ["2999-01-01T00:00:00Z", "2000-01-01T00:00:00Z"]

interface Entry {
  readonly name: string
  readonly token: string
  readonly url: string
  readonly expiry: string
}

interface Format {
  readonly parsedAs: string
  readonly entry: (entry: Entry) => string
  readonly file: (entries: readonly string[]) => string
  /** The places of the refresh token and the token URL. */
  readonly places: (name: string) => readonly [string, string]
}

const inHosts: Format["places"] = (name) => [
  `/hosts/${name}/refresh_token`,
  `/hosts/${name}/token_url`,
]

const FORMATS: Readonly<Record<string, Format>> = {
  JSON: {
    parsedAs: "json",
    entry: ({ expiry, name, token, url }) =>
      `  "${name}": { "refresh_token": "${token}", "token_url": "${url}", "expiry": "${expiry}" }`,
    file: (entries) => `{ "hosts": {\n${entries.join(",\n")}\n} }\n`,
    places: inHosts,
  },
  YAML: {
    parsedAs: "yaml",
    entry: ({ expiry, name, token, url }) =>
      `  ${name}: # a comment\n    refresh_token: ${token}\n    token_url: ${url}\n    expiry: "${expiry}"\n`,
    file: (entries) => `hosts:\n${entries.join("")}`,
    places: inHosts,
  },
  TOML: {
    parsedAs: "toml",
    entry: ({ expiry, name, token, url }) =>
      `[hosts.${name}]\nrefresh_token = "${token}"\ntoken_url = '${url}'\nexpiry = "${expiry}"\n`,
    file: (entries) => entries.join("\n"),
    places: inHosts,
  },
  INI: {
    parsedAs: "lines",
    entry: ({ expiry, name, token, url }) =>
      `[${name}]\nrefresh_token = ${token}\ntoken_url = ${url}\nexpiry = ${expiry}\n`,
    file: (entries) => entries.join("\n"),
    places: (name) => [`/${name}/refresh_token`, `/${name}/token_url`],
  },
  "rclone's INI": {
    parsedAs: "lines",
    entry: ({ expiry, name, token, url }) =>
      `[${name}]\n${url === "" ? "" : `token_url = ${url}\n`}type = box\ntoken = ${JSON.stringify({ refresh_token: token, expiry })}\n`,
    file: (entries) => entries.join("\n"),
    places: (name) => [`/${name}/token/refresh_token`, `/${name}/token_url`],
  },
}

const SERVER_URL = fc.constantFrom(
  "https://login.example/oauth/token",
  "https://login.example/oauth/token?tenant=a",
  "http://localhost:3000/oauth/token",
  "https://auth.example/token",
)
/** An entry with a login of its own, or one that another login of quorate has adopted. */
const OTHER = fc.oneof(
  fc.record({ token: fc.constant("its-own"), url: SERVER_URL }),
  fc.record({
    token: fc.constant("quorate-refresh-other"),
    url: fc.constantFrom(GATEWAY, `${GATEWAY}?before=https://login.example/oauth/token`),
  }),
)
const OTHERS = fc.array(OTHER, { maxLength: 2 })

test.for(Object.entries(FORMATS))(
  "`adopt` and `release` leave the other entries of %s as they were",
  async ([name, format]) => {
    const file = join(directory(), "settings")
    const url = name === "rclone's INI" ? fc.oneof(SERVER_URL, fc.constant("")) : SERVER_URL
    const ways = fc.record({ isNoted: fc.boolean(), logsIn: fc.boolean() })
    const [at, tokenUrlAt] = format.places("mine")

    await fc.assert(
      fc.property(OTHERS, OTHERS, url, ways, (above, below, own, { isNoted, logsIn }) => {
        const others = [...above, ...below].map((other, n) =>
          format.entry({
            name: `e${n}`,
            token: `${other.token}-${n}`,
            url: other.url,
            expiry: FUTURE,
          }),
        )
        const textWith = (token: string, url: string, expiry: string): string => {
          const mine = format.entry({ name: "mine", token, url, expiry })
          return format.file(others.toSpliced(above.length, 0, mine))
        }
        const before = textWith("first-token", own, FUTURE)
        expect(documentOf(before).format).toBe(format.parsedAs)
        writeFileSync(file, before)

        const adopted = planFileChange(file, { at, tokenUrlAt }, PLACEHOLDER, GATEWAY, true)
        const gateway = adopted.urls[tokenUrlAt] ?? ""
        expect(adopted.after).toBe(textWith(PLACEHOLDER, gateway, PAST))

        // Older releases have noted no URLs. `release` finds them while the placeholder is there.
        const noted = isNoted ? adopted.urls : undefined
        const urls = gatewayUrlsOf(adopted.after, PLACEHOLDER, noted)
        writeFileSync(file, logsIn ? textWith("next-token", gateway, PAST) : adopted.after)
        const released = logsIn
          ? planTokenUrlRestore(file, urls)
          : planLoginRelease(file, { at, noted, placeholder: PLACEHOLDER }, "next-token", false)
        expect(released.after).toBe(textWith("next-token", own, PAST))
      }),
      { numRuns: 40 },
    )
  },
)
