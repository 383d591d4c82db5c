/**
 * The headers that the protocol of 2026-07-28 adds to a message, so that servers in between can see
 * where it goes. Their values come from the message. A tool's own description says which of its
 * arguments have a header.
 */

import { isJsonObject, type JsonObject } from "#oauth/json"
import { type Message, declaredProtocolVersion } from "./message.ts"

/** The field of the parameters that becomes the header `Mcp-Name`. */
const NAME_FIELDS: Readonly<Record<string, string>> = {
  "tools/call": "name",
  "prompts/get": "name",
  "resources/read": "uri",
}
/** A header's name (RFC 9110 section 5.1). */
const TOKEN = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/
const HEADER_KEYWORD = "x-mcp-header"
const MIRRORED = new Set(["string", "integer", "boolean"])

interface MirroredArgument {
  readonly header: string
  /** Names of the properties that lead to it. */
  readonly path: readonly string[]
}

export class RequestHeaders {
  /** By the tool's name. */
  readonly #tools = new Map<string, readonly MirroredArgument[]>()

  /** Learns from the response to `tools/list`. */
  learn(tools: readonly unknown[]): void {
    for (const tool of tools) {
      if (!isJsonObject(tool) || typeof tool["name"] !== "string") continue
      this.#tools.set(tool["name"], mirroredIn(tool["inputSchema"]) ?? [])
    }
  }

  /** The headers for a message; none for a message of an older protocol. */
  headersFor(message: Message): readonly (readonly [name: string, value: string])[] {
    const version = declaredProtocolVersion(message)
    if (version === null || message.method === null) return []
    const { method, params } = message
    const name = params[NAME_FIELDS[method] ?? ""]
    return [
      ["mcp-protocol-version", version],
      ["mcp-method", method],
      ...(typeof name === "string" ? [["mcp-name", encoded(name)] as const] : []),
      ...(method === "tools/call" ? this.#argumentsOf(params) : []),
    ]
  }

  #argumentsOf({ name, arguments: given }: JsonObject): readonly (readonly [string, string])[] {
    return (this.#tools.get(String(name)) ?? []).flatMap(({ header, path }) => {
      const value = path.reduce<unknown>(
        (at, key) => (isJsonObject(at) ? at[key] : undefined),
        given,
      )
      const isSent = ["string", "number", "boolean"].includes(typeof value)
      return isSent ? [[header, encoded(String(value))] as const] : []
    })
  }
}

/**
 * True if the tool's description breaks the rules for `x-mcp-header`. Clients must not offer such a
 * tool (MCP 2026-07-28).
 */
export function hasInvalidHeaders(tool: unknown): boolean {
  return isJsonObject(tool) && mirroredIn(tool["inputSchema"]) === null
}

/**
 * The arguments of one tool that have a header, at any depth of its objects; null if the
 * description breaks a rule.
 */
function mirroredIn(schema: unknown): readonly MirroredArgument[] | null {
  const found = marksIn(schema, [])
  const valid = found.filter((mark) => mark !== null)
  const names = new Set(valid.map(({ header }) => header))
  return names.size === found.length ? valid : null
}

/** Keywords of JSON Schema that hold values, in which `x-mcp-header` means nothing. */
const VALUE_KEYWORDS = new Set(["const", "default", "enum", "examples"])

/**
 * Every `x-mcp-header` in a schema; null for one that breaks a rule. Only properties of objects may
 * have one.
 *
 * @param path the properties that lead to the schema; null if it can't be reached through
 *   properties alone.
 */
function marksIn(schema: unknown, path: readonly string[] | null): (MirroredArgument | null)[] {
  if (Array.isArray(schema)) return schema.flatMap((one) => marksIn(one, null))
  if (!isJsonObject(schema)) return []
  const { properties, [HEADER_KEYWORD]: name, ...others } = schema
  const own = name === undefined ? [] : [markOf(name, schema["type"], path)]
  const inner = isJsonObject(properties)
    ? Object.entries(properties).flatMap(([key, one]) => marksIn(one, path && [...path, key]))
    : []
  const rest = Object.entries(others).flatMap(([keyword, value]) =>
    VALUE_KEYWORDS.has(keyword) ? [] : marksIn(value, null),
  )
  return [...own, ...inner, ...rest]
}

function markOf(
  name: unknown,
  type: unknown,
  path: readonly string[] | null,
): MirroredArgument | null {
  const isReachable = path !== null && path.length > 0
  const isAllowed = typeof name === "string" && TOKEN.test(name) && MIRRORED.has(String(type))
  return isReachable && isAllowed ? { header: `mcp-param-${name.toLowerCase()}`, path } : null
}

/** Encodes a text as Base64, and marks it as such, if a header can't contain it as it is. */
function encoded(value: string): string {
  const isPlain = /^(?:[\x21-\x7e](?:[\x20-\x7e\t]*[\x21-\x7e])?)?$/.test(value)
  const looksEncoded = value.startsWith("=?base64?") && value.endsWith("?=")
  if (isPlain && !looksEncoded) return value
  return `=?base64?${Buffer.from(value).toString("base64")}?=`
}
