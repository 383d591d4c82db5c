/** Acts as a user whose browser knows only cookies, redirects and forms. */

/** The page to which an address finally led. */
export interface Page {
  readonly status: number
  readonly url: string
  readonly text: string
  readonly headers: Headers
}

/** Values for the fields and named buttons of the forms. Other fields keep the form's own values. */
export type Fields = Readonly<Record<string, string>>

const STEPS_MAX = 20

/**
 * Opens `url` and submits each form until a page has none.
 *
 * @param cookies pass the same map to stay in one browser session.
 */
export async function visit(
  url: string,
  fields: Fields = {},
  cookies: Map<string, string> = new Map(),
): Promise<Page> {
  let at = url
  let body: URLSearchParams | null = null
  for (let steps = 0; steps < STEPS_MAX; steps += 1) {
    const response: Response = await fetch(at, {
      redirect: "manual",
      method: body === null ? "GET" : "POST",
      body,
      headers: { cookie: [...cookies].map(([name, value]) => `${name}=${value}`).join("; ") },
    })
    for (const cookie of response.headers.getSetCookie()) {
      const [, name = "", value = ""] = /^([^=]+)=([^;]*)/.exec(cookie) ?? []
      if (value === "") cookies.delete(name)
      else cookies.set(name, value)
    }
    const to = response.headers.get("location")
    if (to !== null) {
      at = new URL(to, at).href
      body = null
      continue
    }
    const text = await response.text()
    const form = /<form[^]*?<\/form>/.exec(text)?.[0]
    if (form === undefined) {
      return { status: response.status, url: at, text, headers: response.headers }
    }
    // The form may also be submitted by a script.
    if (!/<button|type="submit"|\.submit\(\)/.test(text)) throw new Error(`no button: ${at}`)
    at = new URL(attributeOf(form, "action") ?? at, at).href
    body = filled(form, fields)
  }
  throw new Error(`no end after ${STEPS_MAX} steps: ${at}`)
}

function filled(form: string, fields: Fields): URLSearchParams {
  const body = new URLSearchParams()
  for (const [input] of form.matchAll(/<(?:input|button)[^>]*>/g)) {
    const name = attributeOf(input, "name")
    if (name === null || (input.startsWith("<button") && !(name in fields))) continue
    body.set(name, fields[name] ?? attributeOf(input, "value") ?? "")
  }
  return body
}

function attributeOf(tag: string, name: string): string | null {
  return new RegExp(`\\s${name}="([^"]*)"`).exec(tag)?.[1] ?? null
}
