// Kills the server and the refresh worker during a refresh. With the plugin the same request must
// bring the same token pair.

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { freePort } from "../../../cluster/free-port.ts"
import { directory } from "../../../test/session/profiles.ts"
import { refresh } from "./server.ts"

const PROGRAM = join(import.meta.dirname, "serve.ts")
const KEY = "a-key-of-16-letters"

interface Started {
  readonly process: ChildProcess
  readonly issuer: string
  readonly token: string
}

/** Starts the server in its own process. */
async function start(path: string, port: number): Promise<Started> {
  const args = ["--conditions=quorate-source", PROGRAM, path, String(port)]
  const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] })
  onTestFinished(() => void child.kill("SIGKILL"))
  const [line] = (await once(child.stdout, "data")) as [Buffer]
  return { process: child, ...(JSON.parse(String(line)) as Omit<Started, "process">) }
}

test(
  "a server that is killed at any moment of a refresh answers it after its restart",
  { tags: "full" },
  async () => {
    const path = join(directory(), "tokens.db")
    const port = await freePort()
    let { issuer, process: child, token } = await start(path, port)
    for (let at = 0; at < 20; at += 1) {
      const answered = refresh(issuer, token, KEY).catch(() => null)
      await new Promise((resolve) => setTimeout(resolve, at))
      child.kill("SIGKILL")
      await once(child, "exit")
      const early = await answered
      ;({ issuer, process: child } = await start(path, port))
      const answer = await refresh(issuer, token, KEY)
      expect(answer).toMatchObject({ status: 200 })
      // A response from before the kill is repeated.
      expect(early ?? answer).toEqual(answer)
      token = String(answer.body["refresh_token"])
    }
  },
)
