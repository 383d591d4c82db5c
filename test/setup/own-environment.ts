/**
 * Test files share a process. So each test gets a new home, and each file restores the environment
 * variables that it has changed, such as a proxy. The file has a home too, for what it starts in
 * `beforeAll`.
 */

import { afterAll, beforeEach, vi } from "vitest"

import { useOwnHome } from "./own-home.ts"

const homeOfFile = useOwnHome()
const originalEnvironment = { ...process.env }

beforeEach(({ onTestFinished }) => {
  useOwnHome()
  // These callbacks run in reverse order, so the test's own clean-up still has the test's home.
  onTestFinished(() => void Object.assign(process.env, homeOfFile))
})

afterAll(() => {
  vi.unstubAllEnvs()
  for (const name of Object.keys(process.env))
    if (!(name in originalEnvironment)) delete process.env[name]
  Object.assign(process.env, originalEnvironment)
})
