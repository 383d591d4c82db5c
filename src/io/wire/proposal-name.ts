/**
 * Encodes and decodes what the name of a proposal says beyond its entry. The schemas of released
 * entries never change, and the code for the network and the disk reads only names. So a name is a
 * unique text, `RUN.SEQUENCE`, with at most one prefix or suffix. Every member sees it.
 */

import type { NamedProposal } from "../../core/refresh/state/apply.ts"
import type { RefreshLock } from "../../core/refresh/types.ts"

export type ProposalMeaning =
  | { readonly type: "plain" }
  /** The entry raises the log to this level (`core/refresh/state/levels.ts`). */
  | { readonly type: "level"; readonly level: number }
  /** The refresh lock is for the target with this hash, and not for the login's first one. */
  | { readonly type: "target"; readonly hash: string }
  /** With this logout, the user also revoked the login at the server. */
  | { readonly type: "revoking-logout" }

export const PLAIN: ProposalMeaning = { type: "plain" }
/** Eight bytes in base64url. */
export const TARGET_HASH_CHARACTERS = 11

const LEVEL = /^level\.(\d{1,9})\./
const TARGET = new RegExp(`\\.\\d+\\.([\\w-]{${TARGET_HASH_CHARACTERS}})$`)
const REVOKING_SUFFIX = ".revokes"
const AWAITS_LOGIN_PREFIX = "recovery "

export function proposalName(unique: string, meaning: ProposalMeaning): string {
  switch (meaning.type) {
    case "plain":
      return unique
    case "level":
      return `level.${meaning.level}.${unique}`
    case "target":
      return `${unique}.${meaning.hash}`
    case "revoking-logout":
      return unique + REVOKING_SUFFIX
  }
}

export function meaningOf(name: string): ProposalMeaning {
  const level = LEVEL.exec(name)?.[1]
  if (level !== undefined) return { type: "level", level: Number(level) }
  if (name.endsWith(REVOKING_SUFFIX)) return { type: "revoking-logout" }
  const hash = TARGET.exec(name)?.[1]
  return hash === undefined ? PLAIN : { type: "target", hash }
}

/** Returns the level to which this proposal may raise the log. Null for any other entry. */
export function levelOfProposal(name: string): number | null {
  const meaning = meaningOf(name)
  return meaning.type === "level" ? meaning.level : null
}

/** A level counts only if it is written exactly as every release requires it. */
export function decodeProposal(name: string): NamedProposal {
  const level = levelOfProposal(name)
  const isExact = level !== null && name.startsWith(proposalName("", { type: "level", level }))
  return { name, level: isExact ? level : null }
}

type LockName = Pick<RefreshLock, "awaitsLogin" | "proposal">

export function encodeLockName({ awaitsLogin, proposal }: LockName): string {
  return awaitsLogin === true ? AWAITS_LOGIN_PREFIX + proposal : proposal
}

export function decodeLockName(name: string): LockName {
  return name.startsWith(AWAITS_LOGIN_PREFIX)
    ? { proposal: name.slice(AWAITS_LOGIN_PREFIX.length), awaitsLogin: true }
    : { proposal: name }
}
