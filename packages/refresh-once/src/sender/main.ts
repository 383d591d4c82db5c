/**
 * The sender: a process that sends one refresh, stores the response, prints it, and exits. It
 * outlives the application, so neither `kill -9` nor Ctrl-C loses a response that is on its way.
 */

import { closeSync, fsyncSync, unlinkSync, writeSync } from "node:fs"
import net from "node:net"

import { exchange } from "../shared/exchange.ts"
import { directFetch, withSameOriginRedirect } from "./direct-fetch.ts"
import { ignoringErrors, type Job, type OpenJournal, runJob } from "./job.ts"
import { tolerantFetch } from "./tolerant-fetch.ts"

/** The application's network settings that a new process does not inherit. */
export interface Network {
  /** The certificate authorities, if the application has replaced Node's. */
  readonly authorities?: readonly string[] | undefined
  readonly connectAttemptMs?: number | undefined
}

export interface SenderJob extends Job {
  /** Present if the request follows the rules of `refreshFile`. Otherwise `fetch` sends it. */
  readonly direct?: { readonly proxy: string | null } | undefined
}

/** The job as the sender receives it. */
export interface ReceivedJob extends SenderJob, Network {
  /** The inherited descriptors that hold locks. */
  readonly locks: readonly number[]
}

export async function main(job: ReceivedJob): Promise<void> {
  // nodemon sends SIGUSR2 to the application's whole process tree.
  for (const signal of ["SIGINT", "SIGHUP", "SIGQUIT", "SIGPIPE", "SIGTERM", "SIGUSR2"])
    process.on(signal, () => {})
  const { authorities, connectAttemptMs, direct } = job
  if (connectAttemptMs) net.setDefaultAutoSelectFamilyAttemptTimeout?.(connectAttemptMs)
  if (authorities) (await import("node:tls")).setDefaultCACertificates([...authorities])
  // Bun's `fetch` takes no dispatcher.
  const likeApplication = process.versions["bun"] === undefined ? tolerantFetch : fetch
  const send = direct ? withSameOriginRedirect(directFetch(direct.proxy)) : likeApplication
  const response = await runJob(job, (attempt) => exchange(attempt, send), direct !== undefined)
  if (job.journal) ignoringErrors(() => admitOtherHosts(job.journal!))
  // The application continues when it has read the line, and doesn't wait for this process to exit.
  for (const descriptor of job.locks) ignoringErrors(() => closeSync(descriptor))
  process.stdout.on("error", () => {}).write(`${JSON.stringify(response)}\n`, () => process.exit())
}

/** If the application has ended, other hosts would otherwise wait for minutes. */
function admitOtherHosts({ descriptor, hostLock }: OpenJournal): void {
  if (hostLock === undefined) return
  try {
    writeSync(1, " ")
  } catch {
    fsyncSync(descriptor)
    unlinkSync(hostLock)
  }
}
