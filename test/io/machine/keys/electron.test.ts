// Tests `safeStorageKey` with replacements for Electron's `safeStorage`, as newer and older
// releases of Electron have it.

import { expect, test } from "vitest"

import { type SafeStorage, safeStorageKey } from "../../../../src/io/machine/keys/electron.ts"
import { openHeldKey } from "../../../../src/io/machine/keys/held-key.ts"

const KEY = new Uint8Array(32).fill(7)
const encrypt = (text: string): Buffer => Buffer.from(`sealed ${text}`)
const decrypt = (sealed: Uint8Array): string => {
  const text = Buffer.from(sealed).toString()
  if (!text.startsWith("sealed ")) throw new Error("Error while decrypting the ciphertext")
  return text.slice("sealed ".length)
}

const OLDER = {
  isEncryptionAvailable: () => true,
  encryptString: encrypt,
  decryptString: decrypt,
} satisfies SafeStorage

const NEWER = {
  isAsyncEncryptionAvailable: async () => true,
  encryptStringAsync: async (text: string) => encrypt(text),
  decryptStringAsync: async (sealed: Uint8Array) => ({ result: decrypt(sealed) }),
} satisfies SafeStorage

test("Electron's safeStorage opens the key that it sealed, and what an older Electron sealed", async () => {
  const sealed = await safeStorageKey(OLDER).seal(KEY)

  expect(Buffer.from(sealed).includes(Buffer.from(KEY))).toBe(false)
  for (const safeStorage of [OLDER, NEWER, { ...OLDER, ...NEWER }]) {
    const holder = safeStorageKey(safeStorage)
    expect(await holder.open(sealed)).toEqual(Buffer.from(KEY))
    expect(await holder.open(await holder.seal(KEY))).toEqual(Buffer.from(KEY))
  }
})

test("Electron's safeStorage that is not ready seals no key, and the error names the event to wait for", async () => {
  const early = [
    { ...OLDER, isEncryptionAvailable: () => false },
    { ...NEWER, isAsyncEncryptionAvailable: async () => false },
  ]

  for (const safeStorage of early) {
    await expect(safeStorageKey(safeStorage).seal(KEY)).rejects.toMatchObject({
      code: "KEYCHAIN_LOCKED",
      hint: expect.stringContaining("app.whenReady()"),
    })
  }
})

test.runIf(process.platform === "linux")(
  "Electron's safeStorage seals no key with the password that everybody knows",
  async () => {
    const publicPassword = { ...OLDER, getSelectedStorageBackend: () => "basic_text" }

    await expect(safeStorageKey(publicPassword).seal(KEY)).rejects.toMatchObject({
      code: "KEYCHAIN_UNAVAILABLE",
    })
  },
)

test.runIf(process.platform === "linux")(
  "Electron's safeStorage seals no key after a silent fallback to that password, but still opens one",
  async () => {
    const fallenBack = {
      ...NEWER,
      getSelectedStorageBackend: () => "gnome_libsecret",
      encryptStringAsync: async (text: string) => Buffer.from(`v10${text}`),
      decryptStringAsync: async (sealed: Uint8Array) => ({ result: String(sealed).slice(3) }),
    }
    const holder = safeStorageKey(fallenBack)
    const earlier = await fallenBack.encryptStringAsync(Buffer.from(KEY).toString("base64"))

    await expect(holder.seal(KEY)).rejects.toMatchObject({ code: "KEYCHAIN_UNAVAILABLE" })
    expect(await holder.open(earlier)).toEqual(Buffer.from(KEY))
  },
)

test("a safeStorage that is temporarily unavailable counts as locked", async () => {
  const why = "safeStorage.decryptStringAsync is temporarily unavailable. Please try again."
  const holder = safeStorageKey({ ...NEWER, decryptStringAsync: () => Promise.reject(Error(why)) })

  await expect(openHeldKey(holder, KEY, {})).rejects.toMatchObject({ code: "KEYCHAIN_LOCKED" })
})

test("safeStorageKey() outside of Electron's main process fails with a sentence", () => {
  const { safeStorage } = {} as { readonly safeStorage: SafeStorage }

  expect(() => safeStorageKey(safeStorage)).toThrow("main process")
})
