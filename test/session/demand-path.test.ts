import { setTimeout as pause } from "node:timers/promises"

import { expect, onTestFinished, test, vi } from "vitest"

import { LoginRunner } from "../../src/member/login/login-runner.ts"
import { loggedIn, server } from "./profiles.ts"

test("a demand reaches the login in at most eight frames", async () => {
  const { session } = await loggedIn(await server())
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 50
  const demand = vi.spyOn(LoginRunner.prototype, "demand").mockImplementationOnce(() => {
    throw new Error("reached")
  })
  onTestFinished(() => {
    Error.stackTraceLimit = stackTraceLimit
    demand.mockRestore()
  })

  const { stack } = await session.getToken({ mode: "force" }).catch((error) => error)
  const callers = stack.split("\n").filter((line: string) => /src.(?:session|member)./.test(line))

  expect(callers.at(-1)).toContain("getToken")
  // The eighth frame is `LoginRunner.demand` itself.
  expect(callers.length).toBeLessThanOrEqual(7)
})

test("a demand that throws leaves no wait behind that would time out unhandled", async () => {
  const { session } = await loggedIn(await server())
  const demand = vi.spyOn(LoginRunner.prototype, "demand").mockImplementationOnce(() => {
    throw new Error("broken")
  })
  const unhandled = vi.fn<() => void>()
  process.on("unhandledRejection", unhandled)
  onTestFinished(() => {
    process.off("unhandledRejection", unhandled)
    demand.mockRestore()
  })

  await expect(session.getToken({ mode: "force", timeoutMs: 200 })).rejects.toThrow("broken")
  await pause(400)

  expect(unhandled).not.toHaveBeenCalled()
})
