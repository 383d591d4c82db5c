/**
 * Makes the list of the gateway's requests for packages/gateway/docs/gateway.md, from the
 * description that it serves.
 */

import description from "../../packages/gateway/src/openapi.json" with { type: "json" }
import { inMarkdown, table } from "./markdown.ts"

interface Described {
  readonly default?: string | number | boolean
  readonly description?: string
}

interface Operation extends Described {
  readonly summary: string
  readonly parameters?: readonly unknown[]
  readonly requestBody?: unknown
}

export function routeReference(): string {
  const operations = Object.entries(description.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, about]) => {
      return [`${method.toUpperCase()} ${path}`, about as Operation] as const
    }),
  )
  const told = new Set<string>()
  return table(
    ["Request or parameter", "Description"],
    operations.flatMap(([name, about]) => [
      [`\`${name}\``, textOf(about.summary, about.description)],
      ...withoutRepetition(fieldsOf(about), told),
    ]),
  )
}

const textOf = (summary: string, more = ""): string =>
  withCodes(`${summary}${more === "" ? "" : `. ${more}`}`)

/** In the description, error codes have no backticks, so add them. */
const withCodes = (text: string): string =>
  inMarkdown(
    text.replaceAll(/`[^`]*`|\b(?:[A-Z]+(?:_[A-Z]+)+|[A-Z]{6,})/g, (found) =>
      found.startsWith("`") ? found : `\`${found}\``,
    ),
  )

/**
 * Lists what a request may contain, written so that the place is clear: `?wait=`,
 * `If-None-Match:`, `{"epoch"}`.
 */
function fieldsOf({ parameters = [], requestBody }: Operation): readonly (readonly string[])[] {
  const named = parameters.map((one) => {
    const { in: place, name, schema, ...about } = resolved(one) as Parameter
    return [place === "query" ? `?${name}=` : `${name}:`, fieldText({ ...schema, ...about })]
  })
  const body = resolved(requestBody) as Body | undefined
  const { properties = {} } = (resolved(body?.content["application/json"]?.schema) ?? {}) as Schema
  const inBody = Object.entries(properties).map(([name, about]) => [
    `{"${name}"}`,
    fieldText(about),
  ])
  return [...named, ...inBody].map(([sign = "", text = ""]) => [`... \`${sign}\``, text])
}

function fieldText({ default: usual, description: text = "" }: Described): string {
  const end = usual === undefined || usual === false ? "" : `Default: \`${String(usual)}\`.`
  return [withCodes(text), end].filter((part) => part !== "").join(" ")
}

/** Puts the fields that an earlier request has explained into one row. */
function withoutRepetition(
  rows: readonly (readonly string[])[],
  told: Set<string>,
): readonly (readonly string[])[] {
  const old = rows.filter((row) => told.has(row.join()))
  const others = rows.filter((row) => !told.has(row.join()))
  others.forEach((row) => told.add(row.join()))
  if (old.length < 2) return rows
  const signs = old.map(([sign = ""]) => sign.replace("... ", "")).join(", ")
  return [[`... ${signs}`, "as above"], ...others]
}

interface Parameter extends Described {
  readonly in: string
  readonly name: string
  readonly schema?: Described
}

interface Body {
  readonly content: Readonly<Record<string, { readonly schema: unknown }>>
}

interface Schema {
  readonly properties?: Readonly<Record<string, Described>>
}

/** Returns the value that a `$ref` refers to. */
function resolved(value: unknown): unknown {
  if (typeof value !== "object" || value === null || !("$ref" in value)) return value
  const names = String(value.$ref).split("/").slice(1)
  return names.reduce<unknown>((at, name) => (at as Record<string, unknown>)[name], description)
}
