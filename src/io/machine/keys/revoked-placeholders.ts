/**
 * Records the placeholders that were revoked on this device. Each record is an empty file in the
 * folder of the gateway's clients, named after the placeholder's ID.
 */

import { existsSync, readdirSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { tryOrNull } from "../../../core/base/errors.ts"

const REVOKED = ".revoked."
/** A second file, for a placeholder that the other devices accept, too. */
const ANNOUNCED = ".revoked-everywhere."

/** @param isShared true if the other devices have to learn of the revocation. */
export function revokePlaceholder(clients: string, id: string, isShared: boolean): void {
  for (const prefix of isShared ? [REVOKED, ANNOUNCED] : [REVOKED])
    writeFileSync(join(clients, prefix + id), "", { mode: 0o600 })
}

export function isRevokedHere(clients: string, id: string): boolean {
  return existsSync(join(clients, REVOKED + id))
}

/** Returns the IDs that the other devices have to learn, the newest first. */
export function announcedRevocations(clients: string): readonly string[] {
  if (!existsSync(clients)) return []
  return (tryOrNull(() => readdirSync(clients)) ?? [])
    .filter((name) => name.startsWith(ANNOUNCED))
    .map((name) => ({ name, atMs: tryOrNull(() => statSync(join(clients, name)).mtimeMs) ?? 0 }))
    .toSorted((a, b) => b.atMs - a.atMs)
    .map(({ name }) => name.slice(ANNOUNCED.length))
}
