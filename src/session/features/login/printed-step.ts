/** Lets `progress: console.log` print what the user has to do, instead of an object. */

import { loginPageErrorHint } from "../../../io/oauth/login/hints.ts"
import type { LoginStep } from "../../contracts/types.ts"
import { forwardingAdvice } from "./remote-browser.ts"
import { DEFAULT_REDIRECT_URI } from "./redirect-inbox.ts"

/** If an object has a method of this name, Node prints what the method returns. */
const INSPECT = Symbol.for("nodejs.util.inspect.custom")

/**
 * Adds the text to a step. Its fields stay as they are, in JSON too.
 *
 * @param configuredUri the option `redirectUri`. The step's own URI may have a random port.
 */
export function withPrintableText<Step extends LoginStep>(
  step: Step,
  configuredUri: string = DEFAULT_REDIRECT_URI,
): Step {
  const value = (): string => textOf(step, configuredUri)
  return Object.defineProperties(step, { [INSPECT]: { value }, toString: { value } })
}

function textOf(step: LoginStep, configuredUri: string): string {
  switch (step.type) {
    case "page": {
      const forwarding = forwardingAdvice(step.redirectUri)
      return [
        `Log in in your browser. If it doesn't open, go to ${step.url}`,
        ...(forwarding === null ? [] : [`First, ${forwarding}`]),
        loginPageErrorHint(configuredUri, step.scope),
      ].join("\n")
    }
    case "code":
      return `Open ${step.url} on any device and enter the code ${step.userCode}`
    case "answered":
      return "The login page has responded."
    default:
      return step satisfies never
  }
}
