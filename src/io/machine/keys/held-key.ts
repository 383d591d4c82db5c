/**
 * Lets the application's own `KeyHolder` keep a profile's key. This file decides what the errors of
 * a `KeyHolder` mean. After storing a new key it reads the key back, to find out at once if that
 * doesn't work.
 */

import { isUint8Array } from "node:util/types"

import { isQuorateError, quote, QuorateError } from "../../../core/base/errors.ts"
import type { KeyHolder, UserPromptOptions } from "../../../core/ports/key-holder.ts"
import { awaitKeychainResponse, USER_ANSWER_MS, isKeychainLockedMessage } from "./key-wait.ts"

const KEY_BYTES = 32
const SEALED_MAX = 65_536

/** @throws QuorateError `KEYCHAIN_LOCKED` or `KEYCHAIN_UNAVAILABLE`, or the signal's reason. */
export async function openHeldKey(
  holder: KeyHolder,
  sealed: Uint8Array,
  person: UserPromptOptions,
): Promise<Uint8Array> {
  const key: unknown = await askHolder(holder, () => holder.open(sealed), person)
  if (isUint8Array(key) && key.length === KEY_BYTES) return key
  throw holderUnavailable(holder, "open() must return the key's 32 bytes")
}

/**
 * @returns what the profile must store, or null if the holder says that this machine has no place
 *   for the key.
 * @throws like {@link openHeldKey}.
 */
export async function sealHeldKey(
  holder: KeyHolder,
  key: Uint8Array,
  person: UserPromptOptions,
): Promise<Uint8Array | null> {
  const seal = async (): Promise<unknown> => {
    try {
      // Pass a copy, because a careful holder erases what it gets.
      return await holder.seal(key.slice())
    } catch (error) {
      if (isQuorateError(error) && error.code === "KEYCHAIN_UNAVAILABLE") return MISSING
      throw error
    }
  }
  const sealed = await askHolder(holder, seal, person)
  if (sealed === MISSING) return null
  if (!isUint8Array(sealed) || sealed.length > SEALED_MAX) {
    throw holderUnavailable(
      holder,
      `seal() must return a Uint8Array of at most ${SEALED_MAX} bytes`,
    )
  }
  if (Buffer.from(key).equals(await openHeldKey(holder, sealed, person))) return sealed
  throw holderUnavailable(holder, "it returned a different key than it was given")
}

const MISSING = "missing"

async function askHolder<T>(
  holder: KeyHolder,
  ask: () => Promise<T>,
  person: UserPromptOptions,
): Promise<T> {
  let answer: T | null
  try {
    // The promise also covers a holder that throws at once, or answers without a promise.
    answer = await awaitKeychainResponse(Promise.resolve().then(ask), USER_ANSWER_MS, person)
  } catch (error) {
    person.signal?.throwIfAborted()
    if (isQuorateError(error)) throw error
    const why = error instanceof Error ? error.message : "it failed"
    throw isKeychainLockedMessage(why)
      ? holderLocked(holder, why, error)
      : holderUnavailable(holder, why, error)
  }
  if (answer === null) throw holderLocked(holder, `no response within ${USER_ANSWER_MS / 1_000} s`)
  return answer
}

function holderLocked({ name }: KeyHolder, why: string, cause?: unknown): QuorateError {
  const message = `${name} can't be unlocked: ${quote(why)}`
  // Electron asks for the system's key only once, and keeps a refusal until it exits.
  const hint =
    "Unlock the key store that holds the profile's key, and try again. If its dialog was declined, restart the application."
  return new QuorateError("KEYCHAIN_LOCKED", "store", message, { cause, hint })
}

function holderUnavailable({ name }: KeyHolder, why: string, cause?: unknown): QuorateError {
  const message = `${name} cannot be used for the profile's key: ${quote(why)}`
  const hint = "Without this key the profile can't be opened. Nothing in the profile was changed."
  return new QuorateError("KEYCHAIN_UNAVAILABLE", "store", message, { cause, hint })
}
