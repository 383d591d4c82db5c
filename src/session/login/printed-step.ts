/** Lets `progress: console.log` print what the user has to do, instead of an object. */

import type { LoginStep } from "../types.ts"

/** If an object has a method of this name, Node prints what the method returns. */
const INSPECT = Symbol.for("nodejs.util.inspect.custom")

/** Adds the sentence to a step. Its fields stay as they are, in JSON too. */
export function withPrintableText<Step extends LoginStep>(step: Step): Step {
  const value = (): string => sentence(step)
  return Object.defineProperties(step, { [INSPECT]: { value }, toString: { value } })
}

function sentence(step: LoginStep): string {
  switch (step.type) {
    case "page":
      return `Log in in your browser. If it doesn't open, go to ${step.url}`
    case "code":
      return `Open ${step.url} on any device and enter the code ${step.userCode}`
    case "answered":
      return "The login page has responded."
    default:
      return step satisfies never
  }
}
