// @module-tag full

// The Electron guide's recipe for the system's proxy, as it is printed there.

import { execFileSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import type { Session } from "../../src/index.ts"
import { isPosix } from "../helpers/portable.ts"
import { directory, loggedIn, open, server } from "./profiles.ts"

const OFFICE = "127.0.0.1:1"

interface Recipe {
  readonly app: { resolveProxy?: () => Promise<string> }
  readonly useSystemProxy: (issuer: string) => Promise<void>
  readonly follow: (session: Session, issuer: string) => void
}

async function loadRecipe(): Promise<Recipe> {
  const guide = readFileSync(join(import.meta.dirname, "../../docs/guides/electron.md"), "utf8")
  const section = guide.slice(guide.indexOf("Use the system's proxy"))
  const [main = "", listener] = [...section.matchAll(/```js\n(.*?)```/gs)].map(([, code]) => code)
  const path = join(directory(), "recipe.mjs")
  const standIn = main.replace('import { app } from "electron"', "export const app = {}")
  writeFileSync(path, `${standIn}\nexport function follow(session, issuer) {\n${listener}}`)
  return (await import(path)) as Recipe
}

test.runIf(isPosix)("a laptop that is alone reaches its storage in each network", async () => {
  const [as, host] = [await server(), directory()]
  execFileSync("git", ["init", "--quiet", "--bare", join(host, "private.git")])
  // Instead of ssh. Like HTTPS, it connects only with the proxy of the current network.
  const script = `#!/bin/sh
cd ${host}
[ "$HTTPS_PROXY" = "$(cat proxy)" ] && exec git shell -c "$2"
echo 'Connection reset' >&2; exit 255`
  writeFileSync(join(host, "connect"), script, { mode: 0o700 })
  vi.stubEnv("GIT_SSH", join(host, "connect"))
  vi.stubEnv("GIT_SSH_VARIANT", "simple")
  for (const name of ["https_proxy", "HTTPS_PROXY", "NODE_USE_ENV_PROXY", "GIT_SSH_COMMAND"])
    vi.stubEnv(name, undefined)
  const { app, follow, useSystemProxy } = await loadRecipe()
  const moveTo = (rules: string, needed: string): void => {
    app.resolveProxy = () => Promise.resolve(rules)
    writeFileSync(join(host, "proxy"), needed)
  }
  moveTo("DIRECT", "")
  // This restores Node's global agents.
  onTestFinished(() => (moveTo("DIRECT", ""), useSystemProxy(as.issuer)))
  const cluster = { listen: ["127.0.0.1:0"], witnessStorage: "git@localhost:private.git" }
  const { session: desk } = await loggedIn(as, { cluster })
  const laptop = await open({ profile: directory(), ticket: (await desk.invite()).ticket, cluster })
  const voters = (): number => laptop.status().members.filter(({ role }) => role === "voter").length
  await expect.poll(() => [voters(), laptop.status().storageWitness]).toEqual([3, "ok"])
  follow(laptop, as.issuer)
  await desk.close()
  const refresh = (timeoutMs: number) => laptop.getToken({ mode: "force", timeoutMs })

  moveTo(`PROXY ${OFFICE}`, `http://${OFFICE}`)
  await expect(refresh(120_000)).resolves.toMatchObject({ generation: expect.any(Number) })

  moveTo(`PROXY ${OFFICE}`, "no network")
  await expect(refresh(3_000)).rejects.toThrow("no valid token")
  await expect.poll(() => laptop.status().storageWitness).toBe("unreachable")

  moveTo("DIRECT", "")
  await expect(refresh(120_000)).resolves.toMatchObject({ generation: expect.any(Number) })
})
