/** Makes the table of the package's other entries for docs/reference/api.md. */

import { readFileSync } from "node:fs"
import { join } from "node:path"

import packageJson from "../../package.json" with { type: "json" }
import { ROOT } from "../../cluster/programs.ts"
import { briefly, proseOf } from "./api.ts"
import { declarationOf } from "./declarations.ts"
import { table } from "./markdown.ts"

/** The function or class that applications use from each entry. */
const CALLS: Readonly<Record<string, string>> = {
  "./adapters/fetch": "fetchFor",
  "./adapters/axios": "attachSession",
  "./adapters/azure": "tokenCredential",
  "./adapters/google": "SessionAuthClient",
  "./adapters/aws-role": "roleCredentials",
  "./adapters/aws-token": "tokenProvider",
  "./adapters/mcp-client": "authProvider",
  "./adapters/mcp-sdk": "transportAuth",
  "./program": "runProgram",
  "./electron": "safeStorageKey",
  "./browser": "openSession",
  "./fetch": "refreshOnce",
  "./file": "refreshFile",
  "./metrics": "sessionMetrics",
  "./opentelemetry": "meterSession",
  "./authorization-server": "refreshConcurrency",
  "./testing/authorization-server": "startAuthorizationServer",
  "./testing": "simulatedWorld",
}

export function entryReference(): string {
  const { ".": _, "./adapters/*": adapters, "./package.json": __, ...others } = packageJson.exports
  const missing = Object.keys(others).filter((entry) => CALLS[entry] === undefined)
  if (missing.length > 0) throw new Error(`entries.ts lacks ${missing.join(", ")}`)
  const rows = Object.entries(CALLS).map(([entry, name]) => {
    const own: Pick<typeof adapters, "quorate-source"> =
      entry in others ? others[entry as keyof typeof others] : adapters
    const file = own["quorate-source"].slice(2).replace("*", entry.replace(/.*\//, ""))
    const { comment, text } = declarationOf(name, file)
    const [, about = ""] = /^\/\*\*([^]*?)\*\//m.exec(readFileSync(join(ROOT, file), "utf8")) ?? []
    const call = `${name}(${parametersOf(text).join(", ")})`
    return [
      `\`${entry.replace(".", "quorate")}\``,
      `\`${text.includes("class ") ? "new " : ""}${call}\``,
      briefly(proseOf(comment === "" ? about : comment)),
    ]
  })
  return table("import from", rows)
}

/** Returns the names of a function's parameters, or of the parameters of a class's constructor. */
function parametersOf(text: string): readonly string[] {
  const start = text.indexOf("(", Math.max(0, text.indexOf("constructor"))) + 1
  const names: string[] = []
  let [depth, part] = [0, ""]
  for (const letter of text.slice(start).replaceAll("=>", "")) {
    if (")]}>".includes(letter)) depth -= 1
    if (depth < 0 || (depth === 0 && letter === ",")) {
      const [, name = "options"] = /^\s*((?:\.{3})?\w+)/.exec(part) ?? []
      if (part.trim() !== "") names.push(name)
      part = ""
    } else part += letter
    if (depth < 0) break
    if ("([{<".includes(letter)) depth += 1
  }
  return names
}
