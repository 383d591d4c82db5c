/** The coordinator of a program that gets tokens, but has no member to administer. */

import type { QuorateError } from "#base/errors"
import type { Coordinator, TokenSource } from "#internal/core/ports/coordinator"
import { coordinatorOf } from "#internal/session/contracts/coordinator-of"

/** @param refusal makes the error for each command that would change the login or the cluster. */
export function withoutMember(source: TokenSource, refusal: () => QuorateError): Coordinator {
  return coordinatorOf(source, {
    provider: () => null,
    run: () => Promise.reject(refusal()),
    hurry: () => {},
    suspend: async () => {},
    resume: () => {},
    readNews: async () => {},
    askVoters: async () => {},
    confirmState: async () => false,
    watchStatus: () => () => {},
  })
}
