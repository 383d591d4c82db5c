/** A separate message bus, which ends after the test. */

import { spawn } from "node:child_process"
import { once } from "node:events"
import { createInterface } from "node:readline"

import { onTestFinished } from "vitest"

/** @param environment for the bus. @returns its address. */
export async function messageBus(environment: NodeJS.ProcessEnv = {}): Promise<string> {
  const command = ["--", "sh", "-c", 'echo "$DBUS_SESSION_BUS_ADDRESS"; exec cat']
  const bus = spawn("dbus-run-session", command, {
    env: { ...process.env, ...environment },
    stdio: ["pipe", "pipe", "ignore"],
  })
  // This rejects if the program isn't installed.
  await once(bus, "spawn")
  onTestFinished(async () => {
    const exit = once(bus, "exit")
    // The bus ends together with this command.
    bus.stdin.end()
    await exit
  })
  const [address] = (await once(createInterface({ input: bus.stdout }), "line")) as [string]
  return address
}
