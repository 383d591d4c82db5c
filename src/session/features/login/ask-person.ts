/**
 * Shows the user where to log in, and waits until they have done so. Chooses between the browser
 * and a code for another device. Throws if the user would see neither.
 */

import { QuorateError } from "../../../core/base/errors.ts"
import { loginPageParameters } from "../../../core/oauth/targets.ts"
import { browserLogin } from "../../../io/oauth/login/browser.ts"
import { type DeviceCode, deviceLogin } from "../../../io/oauth/login/device.ts"
import type { LoginResponse, LoginServer } from "../../../io/oauth/login/login.ts"
import { loginPage } from "../../../io/oauth/login/last-page.ts"
import { canShowBrowser, openBrowser } from "../../../io/machine/browser.ts"
import type { LoginEnd, Redirect } from "../../../core/ports/redirect.ts"
import { callListener } from "../../contracts/call-listener.ts"
import type { RequestedAccess } from "./given-tokens.ts"
import { withPrintableText } from "./printed-step.ts"
import type { LoginOptions } from "../../contracts/types.ts"

/** @throws QuorateError if the user would see neither a page nor a code. */
export function chooseLoginFlow(server: LoginServer, options: LoginOptions): "browser" | "device" {
  const way = options.way ?? usualWay(server, options)
  if (way !== null) return way
  if (server.server.device_authorization_endpoint !== undefined) throw noBrowser(NO_DISPLAY)
  const message = `${NO_DISPLAY}, and the server offers no device login`
  throw new QuorateError("NO_BROWSER", "usage", message, {
    hint: 'With `way: "browser"`, the user can open the page on any computer. Pass the address on which that browser ends to `takeRedirect()`. Or log in on another machine, then call `login(tokens)` here',
    problem: "no_login_page",
  })
}

const NO_DISPLAY = "there is no display for a browser"

function usualWay(
  { server }: LoginServer,
  { openBrowser: open, progress }: LoginOptions,
): "browser" | "device" | null {
  if (canShowBrowser()) return "browser"
  if (progress !== undefined && server.device_authorization_endpoint !== undefined) return "device"
  return open === undefined ? null : "browser"
}

function noBrowser(message: string, cause?: unknown): QuorateError {
  return new QuorateError("NO_BROWSER", "usage", message, {
    cause,
    hint: "pass `progress`, and show the user the URL or code that it receives",
  })
}

/** @param turn resolves when this login may use the code in the server's response. */
export function runInteractiveLogin(
  server: LoginServer,
  redirect: Redirect | null,
  options: LoginOptions & RequestedAccess,
  turn: () => Promise<void>,
): Promise<LoginResponse> {
  const { openBrowser: open, progress, terms: refreshParameters } = options
  const { parameters: own, resources } = loginPageParameters(options)
  const parameters = { ...own, ...options.parameters }
  if (redirect === null) {
    if (progress === undefined)
      process.emitWarning("without `progress` the user can't see the login's code")
    const show = ({ expiresInSeconds, ...code }: DeviceCode): void =>
      progress?.(
        withPrintableText({
          type: "code",
          ...code,
          expiresAt: Date.now() + expiresInSeconds * 1_000,
        }),
      )
    return deviceLogin(server, show, { parameters, resources, refreshParameters })
  }
  return browserLogin(server, {
    redirect,
    parameters,
    resources,
    refreshParameters,
    async show(url) {
      const step = { type: "page", url, redirectUri: redirect.uri, scope: server.scope } as const
      progress?.(withPrintableText(step, options.redirectUri))
      const opened = openPage(url, open)
      // If the browser does not open, the user can still open the address by hand.
      await (progress === undefined ? opened : opened.catch(() => {}))
    },
    answered() {
      if (progress !== undefined) callListener(progress, withPrintableText({ type: "answered" }))
      return turn()
    },
  })
}

async function openPage(
  url: string,
  open: LoginOptions["openBrowser"] = canShowBrowser() ? openBrowser : undefined,
): Promise<void> {
  if (open === undefined) throw noBrowser(NO_DISPLAY)
  try {
    await open(url)
  } catch (error) {
    throw noBrowser("the browser did not open", error)
  }
}

/** The application's own last page. If making it throws, the login still succeeds. */
export function customResultPageRenderer({
  page,
}: LoginOptions): ((end: LoginEnd) => string) | undefined {
  if (page === undefined) return undefined
  return (end) => {
    let html = loginPage(end)
    callListener(() => (html = page(end)), end)
    return html
  }
}
