/**
 * The pages of the authorization server, for logins in the browser and with a code. There is one
 * page, which asks the user to agree. The user who agrees is always `ada`. oidc-provider does
 * everything else.
 */

import type { Configuration, KoaContextWithOIDC, Provider } from "oidc-provider"
import { peekBody } from "../../packages/server-plugin/src/peek-body.ts"
import { plainPage } from "../../src/io/oauth/login/last-page.ts"
import { grantForLogin } from "./grants.ts"
import type { TokenStore } from "./store.ts"

const ACCOUNT = "ada"
const PATH = "/interaction/"

/** The address of the page that asks the user. */
export const interactions: NonNullable<Configuration["interactions"]> = {
  url: (_, { uid }) => `${PATH}${uid}`,
}

/** The pages of the device flow. oidc-provider's forms have no button. */
export const deviceFlow: NonNullable<NonNullable<Configuration["features"]>["deviceFlow"]> = {
  enabled: true,
  userCodeInputSource(ctx, form, _, error) {
    const button = `<button form="op.deviceInputForm">Go on</button>`
    if (error === undefined) return ask(ctx, "Enter the code of your device", "", form + button)
    if (error.name !== "NoCodeError" && !("userCode" in error))
      return page(ctx, "You are not signed in", "You can close this page.", false)
    ask(ctx, "Enter the code once more", "No device waits with this one.", form + button)
  },
  userCodeConfirmSource(ctx, form, _client, _device, code) {
    const button = `<button form="op.deviceConfirmForm">Go on</button>`
    ask(ctx, `Is the code ${code}?`, "Go on only if your device shows it.", form + button)
  },
  successSource: (ctx) =>
    page(ctx, "You are signed in", "You can close this page and go back to your device.", true),
}

/** Serves the page, and handles its response: `allow` or `deny`. */
export function serveInteractions(
  provider: Provider,
  store: TokenStore,
  scope: string,
  apiScope: string,
): void {
  provider.use(async (context, next) => {
    const ctx = context as KoaContextWithOIDC
    if (!ctx.path.startsWith(PATH)) return next()
    if (ctx.method === "GET")
      return ask(ctx, "Sign in as Ada?", "A server for tests wants no password.", FORM)
    const answer = new URLSearchParams((await peekBody(ctx.req)) ?? "").getAll("answer").at(-1)
    ctx.respond = false
    await finish(provider, store, ctx, [scope, apiScope], answer === "allow")
    return undefined
  })
}

/** If the user presses a button with a value, the form has two answers and the last one counts. */
const FORM = `<form method="post"><input type="hidden" name="answer" value="allow"/>
<button>Go on</button> <button name="answer" value="deny">Decline</button></form>`
const STYLE = `<style>
  form { margin: 1.5rem 0 1rem }
  button, input { font: inherit; padding: .5rem 1.25rem; border: 1px solid #8888; border-radius: .5rem }
  button:not([name]) { background: #3a5bbf; color: #fff }
  input { width: 12rem; text-align: center }
</style>`

async function finish(
  provider: Provider,
  store: TokenStore,
  { req, res }: KoaContextWithOIDC,
  [scope, apiScope]: readonly [scope: string, apiScope: string],
  allowed: boolean,
): Promise<void> {
  if (!allowed) {
    return provider.interactionFinished(req, res, { error: "access_denied" })
  }
  const { params } = await provider.interactionDetails(req, res)
  const owner = { accountId: ACCOUNT, clientId: String(params["client_id"]) }
  const grant = await grantForLogin(provider, store, owner)
  grant.addOIDCScope(`${scope} ${apiScope}`.trim())
  const { resource = [] } = params
  const apis = Array.isArray(resource) ? resource : [resource]
  for (const api of apis) grant.addResourceScope(String(api), apiScope)
  const grantId = await grant.save()
  await provider.interactionFinished(req, res, {
    login: { accountId: ACCOUNT },
    consent: { grantId },
  })
}

function ask(ctx: KoaContextWithOIDC, title: string, text: string, form: string): void {
  page(ctx, title, text, null, STYLE + form)
}

function page(ctx: KoaContextWithOIDC, ...shown: Parameters<typeof plainPage>): void {
  ctx.type = "html"
  ctx.body = plainPage(...shown)
}
