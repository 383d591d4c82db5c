// `quorate mcp join` is killed at each write, and then run again with the same ticket.

import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test, vi } from "vitest"

import { runTraced } from "../../cluster/crash/strace.ts"
import { programOf } from "../../cluster/programs.ts"
import { remoteServer } from "../../packages/mcp/test/remote.ts"
import { Desktop } from "../process/cli/desktop.ts"
import { visit } from "../process/cli/person.ts"
import { runHere } from "../process/cli/run-here.ts"
import { open } from "../session/profiles.ts"

/** Returns the profile that all programs of this machine use for the only remote server. */
function profileOf({ logins }: Desktop): string {
  const [place = ""] = readdirSync(logins)
  const record = readFileSync(join(logins, place, "server.json"), "utf8")
  const profiles = readdirSync(join(logins, place)).filter((name) => /^\d+$/.test(name))
  const { profile } = JSON.parse(record) as { readonly profile: string }
  expect(profiles).toEqual([profile])
  return join(logins, place, profile)
}

for (const { call, tags } of [
  { call: "fdatasync", tags: "long" },
  { call: "rename", tags: "long" },
  { call: "fsync", tags: "thorough" },
  { call: "unlink", tags: "thorough" },
]) {
  test(
    `a machine joins once and needs one ticket, at whichever ${call} its \`mcp join\` is killed`,
    { tags },
    async () => {
      const server = await remoteServer()
      const desktop = new Desktop()
      const login = desktop.start("login", server.url, "--key", "file")
      await visit(await desktop.page())
      await login.ended
      const session = await open({ profile: profileOf(desktop) })
      const { epoch } = session.status()
      for (let nth = 1, code: number | null = null; code === null; nth += 1) {
        const laptop = new Desktop()
        const { ticket } = await session.invite()
        const args = ["join", server.url, "--key", "file"]
        const program = [programOf("packages/cli/src/entry.ts"), "mcp", ...args]
        // Otherwise Node writes the files of its own cache, too.
        const env = { ...laptop.environment, NODE_DISABLE_COMPILE_CACHE: "1" }
        const fault = { call, nth, what: "signal=KILL" } as const
        ;({ code } = await runTraced(program, { env, fault, input: `${ticket}\n` }))

        const again = await runHere(["mcp", ...args], laptop.environment, `${ticket}\n`).ended

        expect([nth, again]).toEqual([nth, expect.objectContaining({ code: 0 })])
        const joined = await open({ profile: profileOf(laptop) })
        const { accessToken } = await session.getToken({ mode: "force" })
        expect([nth, (await joined.getToken()).epoch]).toEqual([nth, epoch])
        await vi.waitFor(() => expect(joined.peekToken().accessToken).toBe(accessToken))
        const { members } = session.status()
        expect([nth, members.length]).toEqual([nth, 2])
        await joined.close()
        for (const { id, self } of members) if (!self) await session.removeMember(id)
      }
      expect(server.as.counters()).toMatchObject({ familiesRevoked: 0, tokensSentTwice: 0 })
    },
  )
}
