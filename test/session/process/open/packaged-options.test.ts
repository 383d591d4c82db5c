// What Electron's main process must pass. `test/process/bundles.test.ts` has bundles and executables.

import { existsSync } from "node:fs"
import { dirname, join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { storeError } from "../../../../src/core/base/errors.ts"
import { joinCluster, type KeyHolder, openSession, type Session } from "../../../../src/index.ts"
import { directory, loggedIn, open, server } from "../../profiles.ts"

const listen = ["127.0.0.1:0"]
const NO_WORKER = { code: "USAGE", hint: expect.stringMatching(/runProgram.*requireWorker: false/) }

function define(target: object, name: string, value: unknown): void {
  Object.defineProperty(target, name, { value, configurable: true })
  onTestFinished(() => void Reflect.deleteProperty(target, name))
}

/** From now on this process looks like Electron's, without a call of `runProgram`. */
function becomeElectron(type: string = "browser"): void {
  define(process.versions, "electron", "41.0.0")
  define(process, "type", type)
}

async function newProfile(): Promise<Parameters<typeof open>[0]> {
  const { clientId, issuer } = await server()
  return { profile: join(directory(), "login"), provider: { issuer, clientId } }
}

async function inviter(): Promise<Session> {
  return (await loggedIn(await server(), { cluster: { listen } })).session
}

test("without `key` or a refresh worker, no profile is created", async () => {
  const options = await newProfile()
  becomeElectron()

  await expect(openSession(options)).rejects.toMatchObject({
    code: "INVALID_OPTIONS",
    message: expect.stringContaining("safeStorageKey"),
  })
  await expect(open(options)).rejects.toMatchObject(NO_WORKER)

  expect(existsSync(options.profile)).toBe(false)
})

test("an existing profile needs the worker too, but keeps its key whatever `key` says", async () => {
  const { profile, session } = await loggedIn(await server())
  await session.close()
  becomeElectron()

  await expect(open({ profile })).rejects.toMatchObject(NO_WORKER)
  const next = await open({ profile, key: "keychain", requireWorker: false })

  expect(await next.getToken()).toMatchObject({ generation: 1 })
})

test("an existing profile without a login needs the worker before the user logs in", async () => {
  const options = await newProfile()
  await (await open(options)).close()
  becomeElectron()

  await expect(open(options)).rejects.toMatchObject(NO_WORKER)
  await expect(open({ profile: options.profile })).rejects.toMatchObject(NO_WORKER)
})

test("an editor's extension needs neither option, and the Mac App Store needs no worker", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  const options = await newProfile()
  await open(options)

  becomeElectron("utility")
  await expect(open({ ...options, key: undefined })).resolves.toBeDefined()
  becomeElectron()
  define(process, "mas", true)
  await expect(open(options)).resolves.toBeDefined()
})

test("a witness needs no worker, from its first start on", { tags: "long" }, async () => {
  const { ticket } = await (await inviter()).invite({ capability: "witness" })
  const options = { profile: directory(), cluster: { listen } }
  becomeElectron()

  await (await open({ ...options, ticket })).close()

  await expect(open(options)).resolves.toBeDefined()
})

test("a member that has become a witness needs no worker", { tags: "long" }, async () => {
  const { ticket } = await (await inviter()).invite()
  const options = { profile: directory(), cluster: { listen } }
  const member = await open({ ...options, ticket })
  await member.becomeWitness()
  await member.close()
  becomeElectron()

  await expect(open(options)).resolves.toBeDefined()
})

test("a full member that has just joined needs the worker", { tags: "long" }, async () => {
  const { ticket } = await (await inviter()).invite()
  const options = { profile: directory(), cluster: { listen } }
  becomeElectron()
  await joinCluster({ profile: options.profile, listen, ticket, key: "file" })

  await expect(open(options)).rejects.toMatchObject(NO_WORKER)

  await expect(open({ ...options, requireWorker: false })).resolves.toBeDefined()
})

test("a key that falls back to a file is reported", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  const missing = (): Promise<never> => Promise.reject(storeError("KEYCHAIN_UNAVAILABLE", "none"))
  const key: KeyHolder = { name: "app", seal: missing, open: missing }

  await open(await newProfile())
  expect(warn).not.toHaveBeenCalledWith(expect.anything(), { code: "QUORATE_KEY_IN_FILE" })
  await open({ ...(await newProfile()), key })

  expect(warn).toHaveBeenCalledWith(expect.anything(), { code: "QUORATE_KEY_IN_FILE" })
})

test("in a snap's revision folder, only a new profile under that home is refused", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue()
  onTestFinished(() => void (warn.mockRestore(), vi.unstubAllEnvs()))
  const options = await newProfile()
  const revision = dirname(options.profile)
  vi.stubEnv("SNAP_USER_DATA", revision)
  await (await open(options)).close()
  vi.stubEnv("HOME", revision)
  const profile = join(revision, "new")

  await expect(open({ ...options, profile })).rejects.toMatchObject({
    code: "INVALID_OPTIONS",
    message: expect.stringContaining("process.env.SNAP_USER_COMMON"),
  })

  expect(existsSync(profile)).toBe(false)
  await open(options)
  await open(await newProfile())
})
