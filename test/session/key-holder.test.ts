// An application can keep the key of a profile itself, as a `KeyHolder`.

import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test, vi } from "vitest"

import {
  isQuorateError,
  joinCluster,
  type KeyHolder,
  type ProviderOptions,
  QuorateError,
} from "../../src/index.ts"
import { directory, loggedIn, open, server } from "./profiles.ts"

/**
 * Stores the key under a name, as VS Code's `SecretStorage` would, and then overwrites the bytes
 * that it was given.
 */
function vault(name = "vault"): KeyHolder & { readonly secrets: Map<string, Uint8Array> } {
  const secrets = new Map<string, Uint8Array>()
  return {
    name,
    secrets,
    seal: async (key) => {
      secrets.set("entry 1", key.slice())
      key.fill(0)
      return Buffer.from("entry 1")
    },
    open: async (sealed) => {
      const key = secrets.get(Buffer.from(sealed).toString())
      if (key === undefined) throw new Error("no such secret")
      return key
    },
  }
}

/** The profile's files about its key. Opening the profile does not change them. */
function keyFilesIn(profile: string): readonly (readonly [string, string])[] {
  const names = readdirSync(profile).filter((name) => ["key", "keychain"].includes(name))
  return names.map((name) => [name, readFileSync(join(profile, name), "utf8")])
}

test("an application's KeyHolder stores the key of a profile, and returns it when the profile is opened again", async () => {
  const key = vault()
  const { profile, session } = await loggedIn(await server(), { key })
  await session.close()

  const again = await open({ profile, key })

  expect(await again.getToken()).toMatchObject({ generation: 1 })
  const secret = key.secrets.get("entry 1") ?? new Uint8Array()
  expect(secret).toHaveLength(32)
  expect(keyFilesIn(profile)).toEqual([["keychain", "ZW50cnkgMQ==\nheld:vault\n"]])
  const files = readdirSync(profile, { withFileTypes: true }).filter((one) => one.isFile())
  for (const { name } of files) {
    expect(readFileSync(join(profile, name)).includes(Buffer.from(secret)), name).toBe(false)
  }
})

test("if a KeyHolder has lost the key or returns a wrong one, opening fails and changes nothing", async () => {
  const key = vault()
  const as = await server()
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const { profile, session } = await loggedIn(as, { key, provider })
  await session.close()
  const before = keyFilesIn(profile)
  const [[name, secret] = ["", new Uint8Array()]] = key.secrets
  const opened = (): Promise<unknown> =>
    open({ profile, key, provider }).catch((error: unknown) => error)

  key.secrets.clear()
  expect(await opened()).toMatchObject({
    code: "KEYCHAIN_UNAVAILABLE",
    message: expect.stringMatching(/^vault .*no such secret/),
    hint: expect.stringContaining("start again: delete"),
  })
  key.secrets.set(name, new Uint8Array(32))
  expect(await opened()).toMatchObject({ code: "KEY_UNUSABLE" })
  key.secrets.set(name, new Uint8Array(5))
  expect(await opened()).toMatchObject({ code: "KEYCHAIN_UNAVAILABLE" })
  expect(keyFilesIn(profile)).toEqual(before)

  key.secrets.set(name, secret)
  expect(await (await open({ profile, key })).getToken()).toMatchObject({ generation: 1 })
})

/** A profile that has never had a login, and whose holder has lost the key. */
async function withLostKey(provider: ProviderOptions) {
  const options = { profile: directory(), key: vault(), provider }
  await (await open(options)).close()
  options.key.secrets.clear()
  return options
}

test("a profile that has never had a login gets a new key if its KeyHolder has lost the old one", async () => {
  const as = await server()
  const options = await withLostKey({ issuer: as.issuer, clientId: as.clientId })

  const session = await open(options)
  await session.login(await as.mint())
  await session.close()

  expect(await (await open(options)).getToken({ mode: "force" })).toMatchObject({ generation: 2 })
})

test("a session that learns of the loss late doesn't replace the new key", async () => {
  const options = await withLostKey({ tokenEndpoint: "http://127.0.0.1:9/token", clientId: "app" })
  const failure = Promise.withResolvers<Uint8Array>()
  const asked = vi
    .fn<KeyHolder["open"]>((sealed) => options.key.open(sealed))
    .mockReturnValueOnce(failure.promise)
  const late = open({ ...options, key: { ...options.key, open: asked } })
  await vi.waitFor(() => expect(asked).toHaveBeenCalled())
  await (await open(options)).close()
  const renewed = options.key.secrets.get("entry 1")

  failure.reject(new Error("no such secret"))
  await late

  expect(options.key.secrets.get("entry 1")).toBe(renewed)
})

test("a profile with a lost key can join, and its key is never replaced from then on", async () => {
  const as = await server()
  const { session: desk } = await loggedIn(as, { cluster: { listen: ["127.0.0.1:0"] } })
  const options = await withLostKey({ issuer: as.issuer, clientId: as.clientId })
  const { ticket } = await desk.invite()

  await joinCluster({ profile: options.profile, key: options.key, ticket })

  options.key.secrets.clear()
  await expect(open(options)).rejects.toMatchObject({ code: "KEYCHAIN_UNAVAILABLE" })
})

test("a key isn't replaced while its holder is locked or absent, or while a session has it", async () => {
  const provider = { tokenEndpoint: "http://127.0.0.1:9/token", clientId: "app" }
  const options = { profile: directory(), key: vault(), provider }
  const session = await open(options)
  const seal = vi.fn<KeyHolder["seal"]>()
  const opened = (why: string, more: Partial<KeyHolder> = { seal }): Promise<unknown> =>
    open({ ...options, key: { ...options.key, open: () => Promise.reject(Error(why)), ...more } })

  await expect(opened("no such secret")).rejects.toMatchObject({ code: "KEYCHAIN_UNAVAILABLE" })
  const { members } = session.status()
  await session.close()
  await expect(opened("temporarily unavailable")).rejects.toMatchObject({
    code: "KEYCHAIN_LOCKED",
    hint: expect.stringContaining("restart the application"),
  })
  const missing = new QuorateError("KEYCHAIN_UNAVAILABLE", "store", "nothing here")
  await expect(opened("no keyring", { seal: () => Promise.reject(missing) })).rejects.toThrow(
    "no keyring",
  )

  expect(seal).not.toHaveBeenCalled()
  expect((await open(options)).status().members[0]?.id).toBe(members[0]?.id)
})

test("if an application holds the key of a profile, errors in other programs name that application", async () => {
  const { profile, session } = await loggedIn(await server(), { key: vault("com.example.app") })
  await session.close()

  for (const key of [undefined, vault("another")]) {
    await expect(open({ profile, key })).rejects.toMatchObject({
      code: "KEYCHAIN_UNAVAILABLE",
      message: expect.stringContaining("(com.example.app)"),
    })
  }
  await expect(open({ profile, key: "file" })).rejects.toMatchObject({
    code: "ALREADY_INITIALIZED",
  })
})

test("an application that starts to use a KeyHolder can still open its older profiles", async () => {
  const { profile, session } = await loggedIn(await server(), { key: "file" })
  await session.close()
  const key = vault()

  expect(await (await open({ profile, key })).getToken()).toMatchObject({ generation: 1 })
  expect(key.secrets.size).toBe(0)
})

test("a new profile keeps its key in a file only if the KeyHolder says that it has no place for it", async () => {
  const provider = { tokenEndpoint: "http://127.0.0.1:9/token", clientId: "app" }
  const [without, broken] = [directory(), directory()]
  const missing = new QuorateError("KEYCHAIN_UNAVAILABLE", "store", "nothing here")

  await open({
    profile: without,
    provider,
    key: { ...vault(), seal: () => Promise.reject(missing) },
  })
  const refused = open({
    profile: broken,
    provider,
    key: { ...vault(), seal: () => Promise.reject(new Error("a defect")) },
  })

  await expect(refused).rejects.toMatchObject({ code: "KEYCHAIN_UNAVAILABLE" })
  expect(readdirSync(without)).toContain("key")
  expect(keyFilesIn(broken)).toEqual([])
})

test("a signal ends the wait for the user's permission, and leaves the profile free for the next session", async () => {
  const key = vault()
  const { profile, session } = await loggedIn(await server(), { key })
  await session.close()
  const asked = vi.fn<KeyHolder["open"]>(() => new Promise(() => {}))
  const cancel = new AbortController()
  const opening = open({ profile, key: { ...key, open: asked }, signal: cancel.signal })
  opening.catch(() => {})
  await vi.waitFor(() => expect(asked).toHaveBeenCalled())

  // The user is still reading the dialog. Meanwhile another process can use the profile.
  const other = await open({ profile, key })
  expect(await other.getToken()).toMatchObject({ generation: 1 })
  cancel.abort(new Error("the window was closed"))

  await expect(opening).rejects.toThrow("the window was closed")
  const late = open({ profile, key, signal: cancel.signal })
  await expect(late).rejects.toThrow("the window was closed")
})

test("openSession says what is wrong with `key`, `asking` and `signal`", async () => {
  const wrong: Readonly<Record<string, unknown>> = {
    key: { name: "a name", seal: () => {}, open: () => {} },
    asking: "yes",
    signal: {},
  }

  for (const [option, value] of Object.entries(wrong)) {
    const options = { profile: directory(), [option]: value }
    const error: unknown = await open(options).catch((thrown: unknown) => thrown)
    expect(isQuorateError(error) && error.message).toContain(`${option}: must be`)
  }
})
