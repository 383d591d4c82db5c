/** Collects the application's network settings that a new process does not inherit. */

import net from "node:net"

import { certificateOptions } from "../../../../src/io/machine/child-environment.ts"
import type { Network } from "./main.ts"

export async function networkSettings(url: string): Promise<Network> {
  const connectAttemptMs = net.getDefaultAutoSelectFamilyAttemptTimeout?.()
  const { env, execArgv, versions } = process
  const isInherited = certificateOptions(env, execArgv) !== "" || env["NODE_USE_SYSTEM_CA"] === "1"
  if (!url.startsWith("https:") || isInherited || versions["bun"]) return { connectAttemptMs }
  const tls = await import("node:tls")
  if (!("setDefaultCACertificates" in tls)) return { connectAttemptMs }
  const used = tls.getCACertificates()
  const usual = [...tls.getCACertificates("bundled"), ...tls.getCACertificates("extra")]
  return { connectAttemptMs, authorities: used.join() === usual.join() ? undefined : used }
}
