import { expect, test, vi } from "vitest"

import { exitCodeOf, Interrupted } from "../src/exit.ts"
import { describeFailure, stackFramesText, asTooManyFilesError } from "../src/failure.ts"
import { Output } from "../src/terminal/output.ts"
import { type ErrorKind, PendingRefreshError, QuorateError } from "../../../src/core/base/errors.ts"

test("each kind of error has its own exit code", () => {
  const codes: Readonly<Record<ErrorKind, number>> = {
    internal: 1,
    usage: 2,
    login: 3,
    retryable: 4,
    store: 5,
    refused: 6,
  }
  for (const [kind, code] of Object.entries(codes)) {
    expect(exitCodeOf(new QuorateError("INTERNAL", kind as ErrorKind, "x"))).toBe(code)
  }
  expect(exitCodeOf(new PendingRefreshError())).toBe(4)
  expect(exitCodeOf(new Interrupted("SIGINT"))).toBe(130)
  expect(exitCodeOf(new Interrupted("SIGTERM"))).toBe(143)
  expect(exitCodeOf(new Interrupted("SIGHUP"))).toBe(129)
  expect(exitCodeOf(new TypeError("x"))).toBe(1)
  expect(exitCodeOf(undefined)).toBe(1)
})

test("a launch agent exits with 0 if starting it again would not help, because launchd would restart it after any other code", () => {
  const codeOf = (kind: ErrorKind, service: string): number => {
    vi.stubEnv("XPC_SERVICE_NAME", service)
    return exitCodeOf(new QuorateError("INTERNAL", kind, "x"))
  }

  expect(codeOf("login", "dev.quorate.quorate-1a2b3c4d")).toBe(0)
  expect(codeOf("usage", "dev.quorate.quorate")).toBe(0)
  expect(codeOf("retryable", "dev.quorate.quorate")).toBe(4)
  // macOS sets the variable to "0" in a terminal.
  expect(codeOf("login", "0")).toBe(3)
})

test("a command's JSON error always has a code, a message, and a hint or null", () => {
  const hinted = new QuorateError("LOGIN_REQUIRED", "login", "a login is needed", {
    hint: "log in",
  })
  const bare = new QuorateError("TIMEOUT", "retryable", "too late")

  expect(describeFailure(hinted)).toEqual({
    code: "LOGIN_REQUIRED",
    message: "a login is needed",
    hint: "log in",
  })
  expect(describeFailure(bare)).toEqual({ code: "TIMEOUT", message: "too late", hint: null })
  expect(describeFailure(new Interrupted("SIGINT"))).toMatchObject({
    code: "INTERRUPTED",
    hint: null,
  })
  let told = ""
  const stream = {
    isTTY: false,
    columns: 0,
    on: () => {},
    write: (text: unknown) => (told += text),
  }
  const output = new Output(false, { stdout: stream, stderr: stream })
  for (const error of [hinted, bare]) output.fail(error)
  expect(told).toBe("quorate: a login is needed\nhint: log in\nquorate: too late\n")
})

test("a command that has too many files open says so, whatever it was doing", () => {
  const cause = Object.assign(new Error("open"), { code: "EMFILE" })
  const listening = new QuorateError("CANNOT_LISTEN", "usage", "cannot listen", { cause })

  for (const error of [cause, listening]) {
    expect(asTooManyFilesError(error)).toMatchObject({
      kind: "store",
      hint: expect.stringContaining("ulimit"),
    })
  }
  expect(asTooManyFilesError(new Error("another"))).toBeNull()
})

// The message of JSON.parse quotes the text that it could not read, and that text may contain a
// token.
test("a command shows neither the message nor the first stack lines of an unexpected error", () => {
  let error: unknown
  try {
    JSON.parse('canary-token"')
  } catch (caught) {
    error = caught
  }

  const told = `${JSON.stringify(describeFailure(error))}${stackFramesText(error)}`

  expect(told).toContain("SyntaxError")
  expect(told).toContain("    at ")
  expect(told).not.toContain("canary")
})
