// Only a waiting caller keeps a process alive. Nothing else in the library does.

import { execFile } from "node:child_process"
import { promisify } from "node:util"

import { expect, test } from "vitest"

import { moduleUrl } from "../children.ts"
import { primaryAndIpcClients, startServer } from "./programs.ts"

/**
 * Runs a program to its end. @throws if its exit code is not 0, with that as `code`. 13 means that
 * an await never settled.
 */
async function run(source: string): Promise<string> {
  const args = ["--input-type=module-typescript", "--eval", source]
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 60_000 })
  return stdout.trim()
}

const open = (profile: string): string => `
  import { openSession } from ${moduleUrl("src/index.ts")}
  const session = await openSession({ profile: ${JSON.stringify(profile)}, waitForMember: true })
`

test(
  "a primary process or IPC client that never closes its session does not keep its program running",
  { tags: "long" },
  async () => {
    const at = await startServer()
    const { host: primary } = await primaryAndIpcClients(at, 0)
    const forgetful = `${open(at.profile)} console.log((await session.getToken()).generation)`

    expect(await run(forgetful)).toBe("1")
    await primary.close()
    expect(await run(forgetful)).toBe("1")
  },
)

test(
  "a waiting getToken call keeps its process alive, in a primary process and in an IPC client",
  { tags: "long" },
  async () => {
    const at = await startServer()
    const { host: primary } = await primaryAndIpcClients(at, 0)
    await at.server.setOffline(true)
    const waiting = `${open(at.profile)}
    const wait = session.getToken({ mode: "force", timeoutMs: 1500 })
    console.log(await wait.then(() => "served", ({ code }) => code))
  `

    expect(await run(waiting)).toBe("TIMEOUT")
    await primary.close()
    expect(await run(waiting)).toBe("TIMEOUT")
  },
)
