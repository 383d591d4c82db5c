/**
 * Decides which storage a device may use to join. A ticket only suggests a URL, because git would
 * contact it with the user's credentials.
 */

import type { JoinClusterOptions, JoinStep } from "#api/types"
import { storageNamedBy } from "#admin/witness-storage"
import { shownUrl } from "#base/shown-url"
import type { Context } from "../../context.ts"
import { answeredOrNull, isInteractive } from "../../terminal/confirm.ts"
import { warnAboutStorage } from "./storage-setup.ts"

export interface TicketStorage {
  readonly options: Pick<JoinClusterOptions, "cluster" | "progress">
  /** Call it after the join. Says what would stop the storage later. */
  readonly warn: () => Promise<void>
}

export async function storageOfTicket(
  context: Context,
  ticket: string,
  yes: boolean,
): Promise<TicketStorage> {
  const suggested = storageNamedBy(ticket)
  const url = await confirmedUrl(context, suggested, yes)
  // A typed URL may have the token that the ticket's lacks.
  const shown = url === suggested ? url : shownUrl(url ?? "")
  let hasFailed = false
  const progress = (step: JoinStep): void => {
    hasFailed ||= step.type === "dialling"
    context.output.note(stepText(step, shown))
  }
  return {
    options: { cluster: { witnessStorage: url }, progress },
    warn: async () => (url === undefined || hasFailed ? undefined : warnAboutStorage(context, url)),
  }
}

async function confirmedUrl(
  { output, signal }: Context,
  suggested: string | null,
  yes: boolean,
): Promise<string | undefined> {
  if (suggested === null || yes) return suggested ?? undefined
  if (!isInteractive()) {
    output.note(`connecting directly. To join through the storage ${suggested}, add --yes`)
    return undefined
  }
  const question = `The other device uses the storage ${suggested}\nA computer that joins through it gets a vote: while the storage is unavailable, a refresh needs all voting devices.\nIf that is yours, press Enter. Otherwise type its URL on this device, or "no" to connect directly:`
  const typed = (await answeredOrNull(question, signal)) ?? "no"
  if (/^no?$/i.test(typed)) return undefined
  return /^(?:y|yes)?$/i.test(typed) ? suggested : typed
}

function stepText(step: JoinStep, url: string): string {
  if (step.type === "storage") return `looking for the invitation in ${url}`
  if (step.type === "asked") return "waiting for the other device. That can take a minute"
  return `${step.error?.message ?? "the storage is slow"}. Trying to connect directly`
}
