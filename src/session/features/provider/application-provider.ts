/** Relates the provider that an application names to the one that its profile has saved. */

import { awaitLazyImport } from "../../../core/base/late.ts"
import { withErrorMessage } from "../../../core/base/errors.ts"
import { inferredServerSettings } from "../../../core/oauth/servers/taken-facts.ts"
import { inKnownSpelling, type KnownProvider } from "../../../core/oauth/provider.ts"
import type { Log } from "../../../core/ports/log.ts"
import { systemClock } from "../../../io/machine/clock.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import type { Coordinator } from "../../../core/ports/coordinator.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { SessionOptions } from "../../../io/wire/options/session.ts"
import { beforeSecretWasDropped, type ProfileRecord } from "../../profile/setup/settings.ts"
import { earlierVersions, secretAge } from "../../profile/setup/app-versions.ts"
import { conflictingClient, savedProvider } from "../../profile/state/known-client.ts"
import { providerMismatch } from "../../profile/setup/provider.ts"
import { offerSecret } from "./client-secret.ts"
import { attemptWithOwnSettings } from "./own-attempt.ts"

/**
 * Logs which settings were taken from the built-in facts about the server, because the user didn't
 * name them.
 */
export function logTaken(log: Log | null, provider: ProfileRecord["provider"]): void {
  const taken =
    provider && inferredServerSettings(provider.settings, provider.isPolicyOpen === true)
  if (taken === null || log === null) return
  const facts = taken.facts.map(({ setting, value }) => [setting, value] as const)
  log.info("recognised the authorization server", {
    server: taken.server,
    ...Object.fromEntries(facts),
  })
}

/**
 * Returns the provider that the options name. One that the profile has saved was checked before, so
 * an IPC client loads the schemas only after an update.
 *
 * @throws QuorateError `INVALID_OPTIONS`, `PROVIDER_MISMATCH`.
 */
export async function applicationOf(
  options: SessionOptions,
  record: ProfileRecord,
  directory: ProfileDirectory,
  key: AtRestCipher,
): Promise<KnownProvider | undefined> {
  if (options.provider === undefined) return undefined
  const saved = savedProvider(options, record)
  if (saved !== null) return saved
  const { parseSessionOptions } = await awaitLazyImport(
    import("../../../io/wire/options/session.ts"),
  )
  const { provider } = parseSessionOptions({ profile: ".", provider: options.provider })
  if (provider === null) return undefined
  const other = await conflictingClient(provider, record, directory, key)
  if (other === null)
    return inKnownSpelling(provider, [record.provider, ...(record.applications ?? [])])
  const error = providerMismatch(directory.path, other, provider.settings)
  const { isUntouched } = await awaitLazyImport(import("../../profile/state/found-again.ts"))
  if (!isUntouched(directory)) throw error
  const hint = `the profile has no login yet, so it takes the new settings once its other sessions are closed. Or, ${error.hint ?? ""}`
  throw withErrorMessage(error, error.message, hint)
}

/** See `FeedParts.canRecoverFrom`. */
export function recoveryOf(
  shared: Coordinator,
  application: KnownProvider,
  record: ProfileRecord,
  currentRecord: () => ProfileRecord,
): (cause: string) => boolean {
  const first = beforeSecretWasDropped(record, application) ?? record.provider?.settings
  const ways = [
    offerSecret(shared, application, {
      clock: systemClock,
      first: first ?? null,
      ageAtStart: secretAge(record, application),
      age: () => secretAge(currentRecord(), application),
    }),
    attemptWithOwnSettings(shared, application, earlierVersions(record, application).length > 0),
  ]
  return (cause) => ways.some((mayHelp) => mayHelp(cause))
}
