/** What the setup of a storage witness checks outside the member. */

import { StorageError } from "../core/ports/witness-storage.ts"
import { isWitnessUrl } from "../io/wire/options/witness-url.ts"
import { isBucket } from "../io/witness-storage/bucket-environment.ts"
import { gitStorage } from "../io/witness-storage/git.ts"
import { isLocalPath } from "../io/witness-storage/local-path.ts"

export { pathWarning } from "../io/witness-storage/local-path.ts"
export {
  awaitsVoter,
  setupState,
  waitForFirstVotes,
} from "../session/features/devices/witness-setup.ts"
export { storageNamedBy } from "../session/profile/setup/ticket-storage.ts"

/** The longest time for a read, in ms. */
const READ_MS = 10_000

/** True for a valid URL at which git needs credentials. */
export function isRemoteRepository(url: string): boolean {
  return isWitnessUrl(url) && !isBucket(url) && !isLocalPath(url)
}

/** Returns why git can't read the repository, or null if it can. Nothing is written. */
export async function gitAccessProblem(
  url: string,
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<string | null> {
  const closing = new AbortController()
  const timer = setTimeout(() => closing.abort(), READ_MS)
  const deadline = (): AbortSignal => AbortSignal.any([signal, closing.signal])
  try {
    await gitStorage(url, "check-access", deadline, { closing: closing.signal, env }).read()
    return null
  } catch (error) {
    if (error instanceof StorageError) return error.message
    throw error
  } finally {
    clearTimeout(timer)
    closing.abort()
  }
}
