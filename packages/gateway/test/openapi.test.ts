// The gateway's responses match its OpenAPI description. Each described answer occurs, in the
// described form, and no other response does.

import { createHash } from "node:crypto"

import { expect, test } from "vitest"
import * as z from "zod"

import description from "../src/openapi.json" with { type: "json" }
import { type Frame, listen, raw, served, soon } from "./gateways.ts"

type Json = Readonly<Record<string, unknown>>

/** Replaces every reference in the description with its target. */
function resolved(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(resolved)
  if (typeof value !== "object" || value === null) return value
  const { $ref: name, ...rest } = value as Json
  if (typeof name !== "string") {
    return Object.fromEntries(Object.entries(rest).map(([key, one]) => [key, resolved(one)]))
  }
  const path = name.split("/").slice(1)
  return resolved(path.reduce<unknown>((at, key) => (at as Json)[key], description))
}

interface Described {
  readonly headers?: Json
  readonly content?: Readonly<Record<string, { readonly schema: z.core.JSONSchema.JSONSchema }>>
}
type Operation = { readonly responses: Readonly<Record<string, Described>> }
const paths = resolved(description.paths) as Readonly<
  Record<string, Readonly<Record<string, Operation>>>
>

function fits(schema: unknown, value: unknown): void {
  const { error } = z.fromJSONSchema(schema as z.core.JSONSchema.JSONSchema).safeParse(value)
  expect(error?.issues ?? []).toEqual([])
}

test("every response of the gateway matches its OpenAPI description", async () => {
  const one = await served()
  const seen = new Set<string>()
  const ask = async (method: string, path: string, init: RequestInit = {}): Promise<void> => {
    const response = await one.ask(path, { ...init, method })
    const text = await response.text()
    const name = path.replace(/\?.*/, "")
    const described = paths[name]?.[method.toLowerCase()]?.responses[response.status]
    seen.add(`${method} ${name} ${response.status}`)
    expect([...response.headers.keys()]).toEqual(
      expect.arrayContaining(Object.keys(described?.headers ?? {}).map((one) => one.toLowerCase())),
    )
    const [type, content] = Object.entries(described?.content ?? {})[0] ?? []
    expect(response.headers.get("content-type")?.split(";")[0]).toBe(type)
    if (type === "application/json") fits(content?.schema, JSON.parse(text))
  }
  const refusals = async (method: string, path: string): Promise<void> => {
    await ask(method, path, { headers: { authorization: "Bearer wrong" } })
    await ask(method, path, { headers: { origin: "https://other.example" } })
  }
  const post = (body: string): RequestInit => ({ body })

  await ask("GET", "/v1/token?min_ttl=1")
  await ask("GET", "/v1/token", { headers: { "if-none-match": '"1.1"' } })
  await ask("GET", "/v1/token?wait=x")
  await ask("POST", "/v1/refresh", post('{"epoch": 1, "generation": 1, "force": false}'))
  await ask("POST", "/v1/refresh", post("x"))
  await ask("POST", "/v1/refresh", post("x".repeat(5_000)))
  const line = '{"url": "https://api.example/items", "method": "GET", "nonce": "n"}'
  await ask("POST", "/v1/proof", post(line))
  await ask("POST", "/v1/proof", post("{}"))
  await ask("POST", "/v1/proof", post("x".repeat(20_000)))
  await ask("GET", "/v1/status")
  await ask("GET", "/metrics")
  await ask("GET", "/v1/openapi.json")
  await ask("GET", "/healthz")
  await ask("GET", "/readyz")
  for (const path of ["/v1/token", "/v1/status", "/v1/events", "/metrics", "/v1/openapi.json"]) {
    await refusals("GET", path)
  }
  await refusals("POST", "/v1/refresh")
  await refusals("POST", "/v1/proof")
  await ask("GET", "/readyz", { headers: { origin: "https://other.example" } })
  await ask("GET", "/healthz", { headers: { origin: "https://other.example" } })
  const { accessToken } = await one.session.getToken()
  const digest = createHash("sha256").update(accessToken).digest("hex")
  const headers = { "quorate-rejected": `sha256:${digest}` }
  await one.as.setOffline(true)
  await ask("GET", "/v1/token?wait=0.1", { headers })
  await one.as.setOffline(false)
  one.as.knobs.turnAway = { status: 401, remaining: 99, retryAfter: null, error: "invalid_client" }
  await ask("POST", "/v1/refresh", post('{"force": true}'))
  await ask("GET", "/v1/token", { headers })
  await one.session.logout()
  await ask("POST", "/v1/proof", post(line))
  await ask("GET", "/v1/token")
  await ask("POST", "/v1/refresh")
  await ask("GET", "/healthz")

  const all = Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(operations).flatMap(([method, { responses }]) =>
      Object.keys(responses).map((status) => `${method.toUpperCase()} ${path} ${status}`),
    ),
  )
  // Other tests cover the streams and the limits for many clients. If a refresh finds no quorum,
  // the response is the same as for a token.
  const elsewhere =
    /^GET \/v1\/ws |^GET \/v1\/events 200|^POST \/v1\/refresh 503|^POST \/v1\/proof 50[23]|^GET \/readyz 503| 429$/
  const expected = all.filter((name) => !elsewhere.test(name))
  expect([...seen].toSorted()).toEqual(expected.toSorted())
})

test("every event of the gateway matches its OpenAPI description", async () => {
  const one = await served()
  const frames: Frame[] = []
  await listen(one, frames)
  await one.session.getToken({ mode: "force" })
  await one.session.logout()
  await soon(() => expect(frames).toContainEqual({ type: "token", access_token: null }))

  for (const frame of frames) fits(resolved(description.components.schemas.Frame), frame)
  expect(new Set(frames.map(({ type }) => type))).toEqual(new Set(["status", "token"]))
  const upgrade = { connection: "upgrade", upgrade: "websocket" }
  const refused = await raw(one, "/v1/ws", upgrade)
  expect(refused.status).toBe(401)
  fits(resolved(description.components.schemas.Error), JSON.parse(refused.body))
})
