/**
 * Asks which service a new login is for, and says how to register a client there. The address of
 * another server is the last choice, since most people don't know what an issuer is.
 */

import { URL } from "node:url"

import { OFFERED_SERVICES, type OfferedService } from "#oauth/servers/find"
import { isLoopback } from "#oauth/loopback"
import type { Context } from "../../context.ts"
import { cliUsageError } from "../../failure.ts"
import { askSecret, answered } from "../../terminal/confirm.ts"
import { defaultRedirectUri } from "../login/redirect.ts"
import type { InitOptions } from "../login/init.ts"

const COLUMN = 24

/**
 * @param given what the options already say, and so isn't asked for.
 * @throws QuorateError kind `usage` if the user gives no response.
 */
export async function askForClient(
  context: Context,
  given: InitOptions = {},
): Promise<InitOptions> {
  const { output, signal } = context
  output.note(`which service is the login for?\n${listText(output.columns)}`)
  const choice = await askForService(context)
  const { issuer, service } = choice
  const page = service === null ? "your server" : service.page.replace("*", choice.answer)
  output.note(`register quorate as a client at ${page}`)
  if (service?.choose !== undefined) output.note(`  choose ${service.choose}`)
  if (service?.caveat !== undefined) output.note(`  note that ${service.caveat}`)
  if (service?.takesAnyRedirect !== true)
    output.note(`  redirect URI (callback URL): ${defaultRedirectUri(issuer)}`)
  const clientId = await answerOrThrow("The client ID that you get there:", signal)
  const needsSecret = service?.hasSecret === true && given.clientSecretFile === undefined
  const secret = needsSecret ? await askSecret("Its client secret", signal) : ""
  const client = { issuer, clientId, clientSecret: secret || undefined }
  const usual = service?.scope
  if (usual === undefined || given.scope !== undefined) return client
  const question = `What the login may do (scopes), or Enter for "${usual}":`
  return { ...client, scope: (await answered(question, signal)) || usual }
}

interface Choice {
  readonly issuer: string
  /** Null for a server that isn't in the list. */
  readonly service: OfferedService | null
  /** The answer to the service's own question. */
  readonly answer: string
}

async function askForService({ output, signal }: Context): Promise<Choice> {
  for (;;) {
    const text = await answerOrThrow(
      "Its number or name, or the address of another server:",
      signal,
    )
    const service = serviceNamed(text)
    if (service !== null) {
      const answer = service.asks === undefined ? "" : await answerOrThrow(service.asks, signal)
      return {
        service,
        answer,
        issuer: service.issuer.replace("*", withoutScheme(service, answer)),
      }
    }
    const issuer = parseServerAddress(text)
    if (issuer !== null) return { service: null, answer: "", issuer }
    output.note("this is neither one of the services nor an address")
  }
}

/**
 * The service with this number or name, or the only one in whose name a word begins with the text.
 */
export function serviceNamed(text: string): OfferedService | null {
  if (/^\d+$/.test(text)) return OFFERED_SERVICES[Number(text) - 1] ?? null
  const name = text.toLowerCase()
  const same = OFFERED_SERVICES.find((one) => one.name.toLowerCase() === name)
  const similar = OFFERED_SERVICES.filter((one) =>
    one.name
      .toLowerCase()
      .split(/[ (]+/)
      .some((word) => word.startsWith(name)),
  )
  return same ?? (similar.length === 1 ? (similar[0] ?? null) : null)
}

/** People copy a domain from the address bar, with `https://` and a path. */
function withoutScheme({ issuer }: OfferedService, answer: string): string {
  return issuer.startsWith("https://*")
    ? answer.replace(/^https?:\/\//, "").replace(/\/.*$/, "")
    : answer
}

/**
 * Returns the address with its scheme, or null if the text isn't an address. A server on this
 * machine, such as one for tests, needs no certificate.
 */
export function parseServerAddress(text: string): string | null {
  const bare = text.replace(/^https?:\/\//, "")
  const url = URL.parse(`https://${bare}`)
  if (url === null || !/[.:]/.test(bare)) return null
  const isPlain = isLoopback(url.hostname) && !text.startsWith("https:")
  return `${isPlain ? "http" : "https"}://${bare}`
}

async function answerOrThrow(question: string, signal: AbortSignal): Promise<string> {
  const answer = await answered(question, signal)
  if (answer === "") throw cliUsageError("this is needed for a new login", "repeat: quorate up")
  return answer
}

/** The numbered names, in as many columns as fit. */
function listText(columns: number): string {
  const across = Math.max(1, Math.floor(columns / COLUMN))
  const down = Math.ceil(OFFERED_SERVICES.length / across)
  const cells = OFFERED_SERVICES.map(({ name }, at) => `${String(at + 1).padStart(4)} ${name}`)
  const lines = cells.slice(0, down).map((_, line) =>
    cells
      .filter((_cell, at) => at % down === line)
      .map((cell) => cell.padEnd(COLUMN))
      .join("")
      .trimEnd(),
  )
  return lines.join("\n")
}
