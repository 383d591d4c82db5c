// @module-tag long

// The option `cluster.witnessSshCommand`, with a repository that git can't use without it.

import { execFileSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { atRest } from "../../src/io/crypto/at-rest.ts"
import { parseSessionOptions } from "../../src/io/wire/options/session.ts"
import { encodeHandover } from "../../src/session/process/committer/handover.ts"
import { directory, loggedIn, open, server } from "./profiles.ts"

const listen = ["127.0.0.1:0"]

/** Puts an `ssh` on the path that runs git's remote command here, but only with the right key. */
function repositoryBehindKey(): { url: string; command: string } {
  const [programs, path] = [directory(), directory()]
  execFileSync("git", ["init", "--quiet", "--bare", path])
  const script = `#!/bin/sh
case "$*" in *"-i /deploy-key "*) for last; do :; done; exec sh -c "$last";; esac
echo "Permission denied (publickey)." >&2; exit 255
`
  writeFileSync(join(programs, "ssh"), script, { mode: 0o700 })
  vi.stubEnv("PATH", `${programs}:${process.env["PATH"]}`)
  vi.stubEnv("GIT_SSH_COMMAND", "ssh -i /own-key")
  onTestFinished(() => void vi.unstubAllEnvs())
  return { url: `git@localhost:${path}`, command: "ssh -i /deploy-key" }
}

test.runIf(process.platform !== "win32")("each device keeps its own SSH command", async () => {
  const git = repositoryBehindKey()
  const cluster = { listen, witnessStorage: git.url, witnessSshCommand: git.command }
  const desk = await loggedIn(await server(), { cluster })
  await vi.waitFor(() => expect(desk.session.status().storageWitness).toBe("ok"), 20_000)
  const profile = directory()
  const { ticket } = await desk.session.invite()
  const laptop = await open({ profile, ticket, cluster: { listen } })

  await expect(laptop.setWitnessStorage(git.url)).rejects.toThrow("can't be a witness")
  const client = await open({ profile, cluster: { witnessSshCommand: git.command } })
  await client.setWitnessStorage(git.url)
  await Promise.all([client, laptop, desk.session].map((session) => session.close()))

  for (const one of [desk.profile, profile]) {
    const session = await open({ profile: one })
    expect((await session.getToken({ mode: "force" })).generation).toBeGreaterThan(1)
    await session.close()
  }
  expect(process.env["GIT_SSH_COMMAND"]).toBe("ssh -i /own-key")
})

test("the committer gets a command that isn't saved yet", () => {
  const given = { profile: ".", cluster: { witnessSshCommand: "ssh -i /key" } }
  const { cluster, refreshPolicy } = parseSessionOptions(given)

  const handover = encodeHandover(atRest(new Uint8Array(32)), refreshPolicy, cluster)

  expect(JSON.parse(Buffer.from(handover).toString())).toMatchObject({ cluster: given.cluster })
})

test("an invalid command is rejected in every process", async () => {
  const cluster = { witnessSshCommand: "ssh\n-i key" }
  const { profile } = await loggedIn(await server())
  const client = await open({ profile, cluster })

  for (const call of [
    () => open({ profile: directory(), cluster }),
    () => client.setWitnessStorage(directory()),
  ])
    await expect(call()).rejects.toThrow("cluster.witnessSshCommand: must be one line")
})
