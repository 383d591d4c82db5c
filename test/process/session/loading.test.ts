// @module-tag full

// What a process loads. An IPC client needs neither the schemas nor the network, and a program that
// only reads the cached token needs even less.

import { execFile } from "node:child_process"
import { promisify } from "node:util"

import { expect, test } from "vitest"

import { moduleUrl } from "../children.ts"
import { primaryAndIpcClients, startServer } from "./programs.ts"

/** When the process ends, this prints the URLs of all modules that it has loaded. */
const LISTING = `
  import { registerHooks } from "node:module"
  import { writeSync } from "node:fs"
  const urls = (globalThis.loaded = [])
  registerHooks({ load: (url, context, next) => (urls.push(url), next(url, context)) })
  process.on("exit", () => writeSync(1, JSON.stringify(urls)))
`

async function modulesOf(source: string): Promise<readonly string[]> {
  const listing = `data:text/javascript,${encodeURIComponent(LISTING)}`
  const args = ["--import", listing, "--input-type=module-typescript", "--eval", source]
  const run = await promisify(execFile)(process.execPath, args, { timeout: 60_000 })
  expect(run.stderr).toBe("")
  return JSON.parse(run.stdout) as string[]
}

/** The npm packages that these modules belong to. */
function packagesOf(urls: readonly string[]): readonly string[] {
  const names = urls.flatMap((url) => /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url)?.[1] ?? [])
  return [...new Set(names)].toSorted()
}

// An IPC client that runs for two seconds loads in advance what a primary process needs, and on a
// busy machine it may.
test("an IPC client loads neither zod nor libp2p nor an OAuth library", { retry: 3 }, async () => {
  const at = await startServer()
  await primaryAndIpcClients(at, 0)

  const urls = await modulesOf(`
    import { openSession } from ${moduleUrl("src/index.ts")}
    const session = await openSession({ profile: ${JSON.stringify(at.profile)} })
    if ((await session.getToken({ mode: "force" })).generation !== 2) throw new Error("no token")
    await session.close()
  `)

  expect(urls.some((url) => url.endsWith("/session/process/open/open-profile.ts"))).toBe(true)
  const packages = packagesOf(urls)
  expect(packages).toContain("msgpackr")
  expect(packages.filter((name) => /zod|libp2p|oauth4webapi/.test(name))).toEqual([])
})

test("an IPC client that keeps running loads in advance what a primary process needs, but not the network", async () => {
  const at = await startServer()
  await primaryAndIpcClients(at, 0)

  const urls = await modulesOf(`
    import { openSession } from ${moduleUrl("src/index.ts")}
    const session = await openSession({ profile: ${JSON.stringify(at.profile)} })
    const rehearsal = ${moduleUrl("src/session/process/open/warm-up.ts")}
    while (!loaded.includes(rehearsal)) await new Promise((resolve) => setTimeout(resolve, 20))
    await (await import(rehearsal)).prepare()
    await session.close()
  `)

  expect(packagesOf(urls)).toContain("zod")
  expect(packagesOf(urls).filter((name) => name.includes("libp2p"))).toEqual([])
})

test("reading the cached token loads no package, and needs no primary process", async () => {
  const at = await startServer()
  const { host: primary } = await primaryAndIpcClients(at, 0)
  await primary.token({ mode: "force" })
  await primary.close()

  const urls = await modulesOf(`
    import { readCachedToken } from ${moduleUrl("src/session/profile/state/cached-token.ts")}
    if ((await readCachedToken(${JSON.stringify(at.profile)}))?.generation !== 2) throw new Error("no token")
  `)

  expect(packagesOf(urls)).toEqual([])
  expect(urls.filter((url) => url.includes("/machine/keychain"))).toEqual([])
})

test("the primary process of a single member loads the schemas, but not the network", async () => {
  const at = await startServer()

  const urls = await modulesOf(`
    import { openSession } from ${moduleUrl("src/index.ts")}
    const provider = { issuer: "http://127.0.0.1:9", clientId: "app" }
    const session = await openSession({ profile: ${JSON.stringify(at.profile)}, provider, key: "file" })
    await session.close()
  `)

  const packages = packagesOf(urls)
  expect(packages).toContain("zod")
  expect(packages.filter((name) => name.includes("libp2p"))).toEqual([])
})

test("a refresh worker loads only msgpackr, and neither undici nor a schema", async () => {
  const urls = await modulesOf(`
    await import(${moduleUrl("src/member/refresh-worker/worker.ts")})
    if (process.moduleLoadList.some((name) => name.includes("undici"))) throw new Error("undici")
  `)

  expect(packagesOf(urls)).toEqual(["msgpackr"])
})

test("importing the library loads neither a package nor a session", async () => {
  const urls = await modulesOf(`await import(${moduleUrl("src/index.ts")})`)

  expect(packagesOf(urls)).toEqual([])
  expect(urls.length).toBeLessThan(37)
})

test("a program that uses a gateway loads only the parser of its events", async () => {
  const urls = await modulesOf(`
    import { openSession } from ${moduleUrl("src/index.ts")}
    const session = await openSession({ cluster: { gateway: "http://127.0.0.1:9", secret: "x" } })
    if (session.status().cause !== "gateway_lost") throw new Error("not lost")
  `)

  expect(urls.some((url) => url.endsWith("/remote/src/gateway/coordinator.ts"))).toBe(true)
  expect(packagesOf(urls)).toEqual(["eventsource-parser"])
})

test("`quorate token` loads no package if it has a valid token", async () => {
  const urls = await modulesOf(`await import(${moduleUrl("packages/cli/src/start.ts")})`)

  expect(packagesOf(urls)).toEqual([])
})

test("a primary process loads ML-KEM only if the login is hardened, and has the token as soon as it is open", async () => {
  const at = await startServer()
  const { host: primary } = await primaryAndIpcClients(at, 0)
  await primary.close()
  const opened = (generation: number, then = ""): Promise<readonly string[]> =>
    modulesOf(`
      import { openSession } from ${moduleUrl("src/index.ts")}
      const session = await openSession({ profile: ${JSON.stringify(at.profile)}, waitForMember: true })
      const token = await session.getToken({ mode: "cached-only" })
      if (token.generation !== ${generation}) throw new Error("another token")
      ${then}
      await session.close()
    `)

  const before = await opened(1)
  await opened(
    1,
    `await session.harden()
     while (session.status().withoutHybridKey?.length !== 0) await new Promise((resolve) => setTimeout(resolve, 20))
     await session.getToken({ mode: "force" })`,
  )
  const after = await opened(2)

  expect(packagesOf(before)).not.toContain("@noble/post-quantum")
  expect(packagesOf(after)).toContain("@noble/post-quantum")
})
