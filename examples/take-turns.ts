/**
 * Two devices share one login although they are never on together. A git repository is the third
 * voter. Here it is a local one; yours would be a private repository that both devices can reach.
 */

import { execFileSync } from "node:child_process"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { joinCluster, openSession, type Session } from "quorate"

import { show } from "./lab.ts"

await show(async ({ claim, login, profile, provider, server }) => {
  const witnessStorage = join(profile, "private.git")
  execFileSync("git", ["init", "--quiet", "--bare", witnessStorage])
  const listen = ["127.0.0.1:0"]
  const device = (name: string) => ({ name, profile: join(profile, name), key: "file" }) as const
  const open = (name: string): Promise<Session> =>
    openSession({ ...device(name), provider, cluster: { listen, witnessStorage } })

  // The devices meet once, to be paired.
  const desk = await open("desk")
  await login(desk)
  const { ticket } = await desk.invite()
  await joinCluster({ ...device("laptop"), listen, ticket })
  const voters = (): number => desk.status().members.filter(({ role }) => role === "voter").length
  while (voters() < 3 || desk.status().storageWitness !== "ok") await pause(50)
  await desk.close()

  for (const [turn, name] of ["laptop", "desk", "laptop", "desk"].entries()) {
    const session = await open(name)
    // Without this wait, the forced refresh could return the token that the other device has left.
    while (session.status().generation <= turn) await pause(50)
    const { generation } = await session.getToken({ mode: "force" })
    await session.close()
    claim(`the ${name} alone refreshes to generation ${generation}`, generation === turn + 2)
  }
  claim("there was only one login", server.counters().minted === 1)
})
