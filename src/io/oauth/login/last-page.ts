/**
 * The last page that the user sees after a login in the browser, unless the application has its
 * own.
 */

import type { LoginEnd } from "../../../core/ports/redirect.ts"

const TEXTS: Readonly<Record<LoginEnd, readonly [title: string, text: string]>> = {
  done: ["You are logged in", "You can close this page and go back to the application."],
  declined: ["The login was declined", "Nothing has changed. You can close this page."],
  failed: ["The login did not work", "The application says why. You can close this page."],
  elsewhere: [
    "You are logged in already",
    "Another of your devices logged in meanwhile. You can close this page.",
  ],
}

export function loginPage(end: LoginEnd): string {
  const [title, text] = TEXTS[end]
  return plainPage(title, text, end === "done" || end === "elsewhere")
}

/** For a response to a login that no longer waits, while another one does. */
export function earlierLoginPage(): string {
  const text = "That login has ended. Continue in the newest tab, or open the newest link."
  return plainPage("This page belongs to an earlier login", text, false)
}

/**
 * Makes a page that contains no scripts, loads nothing, and follows the system's light or dark
 * mode.
 *
 * @param isGood true if all went well, false if something failed, null if the page asks a question.
 * @param form HTML to show below the text.
 */
export function plainPage(
  title: string,
  text: string,
  isGood: boolean | null,
  form: string = "",
): string {
  const [colour, sign] =
    isGood === null ? ["#3a5bbf", "?"] : isGood ? ["#1a7f4b", "✓"] : ["#b3541e", "!"]
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="content-security-policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>${title}</title>
<style>
  :root { color-scheme: light dark }
  body { margin: 0; min-height: 100vh; display: grid; place-items: center; font: 1rem/1.5 system-ui, sans-serif }
  main { max-width: 24rem; padding: 2rem; text-align: center }
  span { display: inline-grid; place-items: center; width: 3rem; height: 3rem; border-radius: 50%;
    background: ${colour}; color: #fff; font-size: 1.5rem; font-weight: 600 }
  h1 { margin: 1rem 0 .25rem; font-size: 1.375rem }
  p { margin: 0; opacity: .75 }
</style>
<main><span aria-hidden="true">${sign}</span><h1>${title}</h1><p>${text}</p>${form}</main>
</html>
`
}
