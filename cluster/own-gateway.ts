/**
 * Starts a `quorate gateway` for the store of a fleet, only for this process. The gateway ends with
 * it.
 */

import { spawn } from "node:child_process"
import { createInterface } from "node:readline"

import { keyedSecret } from "../packages/gateway/src/keyed-clients.ts"
import { readFleetKeys } from "../packages/fleet/src/secret.ts"
import type { GatewaySessionOptions } from "../src/session/contracts/types.ts"

/** @param spool the directory in which the gateway keeps its requests */
export async function ownGateway(
  program: string,
  store: string,
  spool: string,
): Promise<GatewaySessionOptions["cluster"]> {
  const args = ["gateway", "--listen", "127.0.0.1:0", "--json", "--until-stdin-ends"]
  const child = spawn(process.execPath, [program, ...args], {
    env: { ...process.env, QUORATE_STORE: store, QUORATE_SPOOL: spool },
    stdio: ["pipe", "pipe", "inherit"],
  })
  const secret = keyedSecret(await readFleetKeys("env:QUORATE_KEY"), "member", null)
  return new Promise((resolve, reject) => {
    // Without the gateway this process can't use the login, so it ends too.
    child.on("exit", () => {
      reject(new Error("the gateway has ended"))
      process.exit(1)
    })
    createInterface({ input: child.stdout }).on("line", (line) => {
      const told = JSON.parse(line) as { readonly event: string; readonly url?: string }
      if (told.event === "listening") resolve({ gateway: told.url ?? "", secret })
    })
  })
}
