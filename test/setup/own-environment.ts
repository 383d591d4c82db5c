/**
 * Test files share a process. So each file gets a new home, and restores the environment variables
 * that it has changed, such as a proxy.
 */

import { afterAll, vi } from "vitest"

import { useOwnHome } from "./own-home.ts"

useOwnHome()
const originalEnvironment = { ...process.env }

afterAll(() => {
  vi.unstubAllEnvs()
  for (const name of Object.keys(process.env))
    if (!(name in originalEnvironment)) delete process.env[name]
  Object.assign(process.env, originalEnvironment)
})
