/**
 * `npm run reference`: updates the parts of the manual that are made from help texts, types and
 * tables. Each part is between two HTML comments. `test/docs.test.ts` checks that each is up to
 * date.
 */

import { globSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { KNOWN_SERVERS } from "../../src/core/oauth/servers/find.ts"
import { ROOT } from "../../cluster/programs.ts"
import { apiReference, entryReference } from "./api.ts"
import { commandReference } from "./commands.ts"
import { causeReference, errorReference } from "./errors.ts"
import { inMarkdown, table } from "./markdown.ts"
import { routeReference } from "./routes.ts"

/** Each part with its source, and the function that makes it. */
const PARTS: Readonly<Record<string, readonly [from: string, make: () => string]>> = {
  commands: ["the help texts in packages/cli/src/commands", commandReference],
  api: ["the exported types and their comments", apiReference],
  entries: ["package.json and the comments of its entries", entryReference],
  errors: ["src/core/base/errors.ts and packages/gateway/src/problem.ts", errorReference],
  causes: ["src/core/refresh/status", causeReference],
  routes: ["packages/gateway/src/openapi.json", routeReference],
  servers: ["src/core/oauth/servers", serverTable],
}

const PART = /^<!-- .*: (\w+) -->\n[^]*?^<!-- end of \1 -->$/gm

/** Returns a page with its generated parts up to date. */
export function withNewReference(page: string): string {
  return page.replaceAll(PART, (_, name: string) => {
    const [from, make] = PARTS[name] ?? []
    if (make === undefined) throw new Error(`nothing makes ${name}`)
    const warning = `Made by "npm run reference" of ${from}. Edit those, not this`
    return `<!-- ${warning}: ${name} -->\n\n${make()}\n\n<!-- end of ${name} -->`
  })
}

/** Returns only the text of a page that was written by hand. */
export function byHand(page: string): string {
  return page.replaceAll(PART, "")
}

function serverTable(): string {
  const rows = KNOWN_SERVERS.flatMap(({ name, policyAdvice, replayPolicy }) => {
    if (replayPolicy !== undefined) return [[name, `\`${replayPolicy}\``]]
    return policyAdvice === undefined ? [] : [[name, inMarkdown(policyAdvice)]]
  })
  return table("server", rows)
}

if (import.meta.main) {
  for (const path of globSync("docs/**/*.md", { cwd: ROOT }).map((name) => join(ROOT, name))) {
    writeFileSync(path, withNewReference(readFileSync(path, "utf8")))
  }
}
