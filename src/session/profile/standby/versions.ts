/**
 * Gives the tokens of both logins one rising sequence of versions. Callers ignore a token whose
 * version is lower than one that they have seen, and take a new epoch for a new login. So the epoch
 * is always that of the shared login, and each switch continues after the last generation.
 */

import type { CurrentToken } from "../../../core/ports/coordinator.ts"
import type { Generation } from "../../../core/refresh/types.ts"
import type { Selection } from "./types.ts"

/**
 * @param own the generation that the selected login has now.
 * @param last the highest generation that callers have got.
 */
export function continueGenerationNumbers(
  own: Generation,
  last: Generation,
): Pick<Selection, "first" | "offset"> {
  const first = Math.max(own, last + 1)
  return { first, offset: first - own }
}

/** Returns the generation that callers see for a generation of the selected login. */
export function publicGeneration(own: Generation, { first, offset }: Selection): Generation {
  return Math.max(own + offset, first)
}

/** Returns the selected login's token with the version that callers see, for all of its targets. */
export function withPublicVersion<T extends CurrentToken>(token: T, selection: Selection): T {
  const { generation, others, since } = token
  return {
    ...token,
    epoch: selection.epoch,
    generation: publicGeneration(generation, selection),
    ...(since !== undefined && { since: publicGeneration(since, selection) }),
    ...(others !== undefined && {
      others: others.map((other) => ({
        ...other,
        since: publicGeneration(other.since, selection),
      })),
    }),
  }
}
