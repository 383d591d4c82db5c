/**
 * A fleet of workers on one machine with one login. All workers learn at the same moment that their
 * token was refused. Then the worker that refreshes for all of them is killed.
 */

import type { ChildProcess } from "node:child_process"
import { once } from "node:events"

import { openSession, type Token } from "quorate"

import { nextMessage, type Lab, show } from "./lab.ts"

const [, , profile] = process.argv
await (profile === undefined ? show(fleet) : work(profile))

/** A worker only needs the directory of the profile. */
async function work(directory: string): Promise<void> {
  const session = await openSession({ profile: directory, key: "file", waitForMember: true })
  let token: Token = await session.getToken()
  const renew = async (): Promise<void> => {
    token = await session.getToken({ rejected: token.accessToken })
    process.send?.(token.generation)
  }
  process.on("message", () => void renew())
  process.send?.(token.generation)
}

async function fleet({ claim, login, open, profile, server, start }: Lab): Promise<void> {
  const first = await open()
  await login(first)
  // The first worker becomes the host after this process has closed. So it is the one that will be
  // killed.
  await first.close()
  const workers: ChildProcess[] = []
  for (let count = 0; count < 3; count += 1) {
    const worker = start(profile)
    await nextMessage(worker)
    workers.push(worker)
  }
  const refuse = (some: readonly ChildProcess[]): Promise<number[]> =>
    Promise.all(some.map((worker) => (worker.send("refused"), nextMessage(worker))))

  const all = await refuse(workers)
  claim(
    `three workers are refused at once and get generation ${all.join(", ")}`,
    all.every((one) => one === 2),
  )
  claim(`that took ${server.counters().posts} request`, server.counters().posts === 1)

  const [host, ...others] = workers
  host?.kill("SIGKILL")
  if (host !== undefined) await once(host, "exit")
  const rest = await refuse(others)
  claim(
    `one worker is killed, and the others get generation ${rest.join(", ")}`,
    rest.every((one) => one === 3),
  )
}
