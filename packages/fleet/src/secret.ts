/**
 * Reads the keys of a fleet from the operator's place for them: an environment variable, a file
 * such as a mounted secret, or a program that asks a secret store. No error here repeats what was
 * read.
 */

import { execFile } from "node:child_process"
import { isAbsolute } from "node:path"

import { errorCodeOrNull, type QuorateError, storeError } from "#base/errors"
import { readWithin } from "#files/read-within"
import { secretFileName } from "#files/secret-file-name"

/** `env:NAME`, `file:/absolute/path` or `command:/absolute/path`. */
export type FleetKey = `env:${string}` | `file:${string}` | `command:${string}`

export const FLEET_KEY = "must be env:NAME, or file: or command: with an absolute path"

const KEY_BYTES = 32
const TEXT_MAX = 4_096
const COMMAND_MS = 30_000

export function isFleetKey(text: unknown): text is FleetKey {
  if (typeof text !== "string" || text.includes("\0")) return false
  const [, kind, value = ""] = /^(env|file|command):(.+)$/s.exec(text) ?? []
  return kind === "env" ? /^\w+$/.test(value) : isAbsolute(value)
}

/** @returns 32 bytes. @throws QuorateError `KEY_UNUSABLE` that names the place. */
export async function readFleetKey(key: FleetKey): Promise<Uint8Array> {
  const text = (await readKeyText(key)).trim()
  const bytes = /^[\w+/-]+={0,2}$/.test(text) ? Buffer.from(text, "base64") : Buffer.alloc(0)
  if (bytes.length === KEY_BYTES) return new Uint8Array(bytes)
  throw fleetKeyUnusable(key, "does not contain a 32-byte key in base64")
}

/** Reads one or more keys in their order. @throws QuorateError `KEY_UNUSABLE` */
export function readFleetKeys(
  keys: FleetKey | readonly FleetKey[],
): Promise<readonly Uint8Array[]> {
  return Promise.all([keys].flat().map(readFleetKey))
}

async function readKeyText(key: FleetKey): Promise<string> {
  const value = key.slice(key.indexOf(":") + 1)
  if (key.startsWith("env:")) {
    const text = process.env[value]
    if (text === undefined) throw fleetKeyUnusable(key, "is not set")
    return text
  }
  if (key.startsWith("command:")) return outputOf(key, value)
  try {
    return readWithin(value, TEXT_MAX)?.toString("utf8") ?? ""
  } catch (error) {
    throw fleetKeyUnusable(key, `cannot be read (${errorCodeOrNull(error) ?? "unknown"})`)
  }
}

/**
 * The program's messages may contain the key, so they reach neither an error nor this program's
 * output.
 */
function outputOf(key: FleetKey, path: string): Promise<string> {
  const options = { timeout: COMMAND_MS, maxBuffer: TEXT_MAX, windowsHide: true }
  return new Promise((resolve, reject) => {
    execFile(path, [], options, (error, stdout) => {
      if (error === null) return resolve(stdout)
      const { code = "unknown", killed } = error
      reject(fleetKeyUnusable(key, killed === true ? "took too long" : `has failed (${code})`))
    })
  })
}

/** A place that doesn't exist isn't named, because it may be the key itself. */
function placeName(key: FleetKey): string {
  const value = key.slice(key.indexOf(":") + 1)
  if (!key.startsWith("env:")) return secretFileName(value)
  return process.env[value] === undefined ? "the variable that `key` names" : value
}

function fleetKeyUnusable(key: FleetKey, what: string): QuorateError {
  return storeError(
    "KEY_UNUSABLE",
    `the fleet's key: ${placeName(key)} ${what}`,
    "generate one with `openssl rand -base64 32`, and give all processes the same key",
  )
}
