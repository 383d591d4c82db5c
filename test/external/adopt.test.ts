// Kills `quorate adopt` and `quorate release` at each sync, rename and removal of a file, one after
// the other. Meanwhile other programs on the device ask for tokens.

import { existsSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import type { AuthorizationServerOptions } from "../../cluster/authorization-server/start.ts"
import { type Fault, runTraced } from "../../cluster/crash/strace.ts"
import { removeClient } from "../../packages/gateway/src/clients.ts"
import { programOf } from "../../cluster/programs.ts"
import { clientForFile } from "../../packages/gateway/src/adopted.ts"
import { SERVER_KINDS } from "../../packages/gateway/test/server-kinds.ts"
import { adoptingLab, refreshLikeRclone } from "../process/cli/adopting.ts"

const CALLS = ["fsync", "rename", "unlink"]
const KILLED_AT = [...CALLS, "fdatasync"]

/** A normal run of the tests only uses the first kind of server. */
const KINDS = SERVER_KINDS.map(([kind, options], index) => {
  const isFirst = index === 0
  return { kind, options, tags: isFirst ? [] : ["thorough"] }
})

/** Servers that don't change the refresh token send it with each refresh. */
const expectedCounters = ({ rotate = true }: AuthorizationServerOptions): object => ({
  familiesRevoked: 0,
  ...(rotate && { tokensSentTwice: 0 }),
})

for (const { kind, options, tags } of KINDS) {
  test(
    `rclone has a working login, wherever \`adopt\` is killed, if the server ${kind}`,
    { tags },
    async () => {
      const { at, one, session, settings } = await adoptingLab(options)
      const adopt = async (file: string, fault: Fault | null = null): Promise<number | null> => {
        const command = ["--profile", one.profile, "adopt", file, "--yes", ...at]
        return (await runTraced([programOf("packages/cli/src/entry.ts"), ...command], { fault }))
          .code
      }
      const killed: string[] = []
      const codes: number[] = []
      for (const call of CALLS) {
        for (let nth = 1; ; nth += 1) {
          const point = `${call} ${nth}`
          await session.logout()
          const { file, was } = await settings(point)
          const code = await adopt(file, { call, nth, what: "signal=KILL" })
          if (code !== null) {
            codes.push(code)
            break
          }
          killed.push(
            readFileSync(file, "utf8").includes(was) ? "has its own" : "has a placeholder",
          )

          // quorate uses whatever it has by now.
          await session.getToken({ mode: "force", timeoutMs: 1_000 }).catch(() => null)
          expect([point, await refreshLikeRclone(file)]).toEqual([point, 200])
          expect([point, await adopt(file)]).toEqual([point, 0])
          expect([point, await refreshLikeRclone(file)]).toEqual([point, 200])
          expect(await session.getToken({ mode: "force" })).toMatchObject({ source: "refresh" })
          expect(readdirSync(one.directory).filter((name) => name.endsWith(".new"))).toEqual([])
          // A device can adopt only so many programs.
          removeClient(join(one.profile, "gateway"), clientForFile(file))
        }
      }

      expect(codes).toEqual(CALLS.map(() => 0))
      expect(new Set(killed)).toEqual(new Set(["has its own", "has a placeholder"]))
      expect(one.server.counters()).toMatchObject(expectedCounters(options))
    },
  )

  test(
    `either rclone or quorate has the login, wherever \`release\` is killed, if the server ${kind}`,
    { tags },
    async () => {
      const { at, one, settings, whileClosed } = await adoptingLab(options)
      const adopted = async (name: string): Promise<string> => {
        const { file } = await settings(name)
        const ran = await one.run("adopt", file, "--yes", ...at)
        expect([ran.code, ran.stderr]).toEqual([0, expect.any(String)])
        expect(await refreshLikeRclone(file)).toBe(200)
        return file
      }
      // The command is the only program of the profile, so it is also the member that gives up the
      // login.
      const release = (file: string, fault: Fault | null = null): ReturnType<typeof runTraced> =>
        runTraced(
          [
            programOf("packages/cli/src/entry.ts"),
            "--profile",
            one.profile,
            "release",
            file,
            "--yes",
          ],
          {
            fault,
          },
        )
      const whole = await adopted("whole")
      const { result } = await whileClosed(() => release(whole))
      const calls = result.calls.filter(({ name }) => KILLED_AT.includes(name))
      const moving = calls
        .filter(({ path }) => path.includes("/.move."))
        .map((call) => calls.indexOf(call))
      const [from = 0, to = 0] = [moving[0], moving.at(-1)]
      const ends: string[] = []
      for (let index = from - 1; index <= to; index += 1) {
        const call = calls[index]?.name ?? ""
        const nth = calls.slice(0, index + 1).filter(({ name }) => name === call).length
        const point = `${call} ${nth}`
        const file = await adopted(point)

        const fault = { call, nth, what: "signal=KILL" } as const
        const { result: killed, session } = await whileClosed(() => release(file, fault))

        // Commands don't always sync equally often, so a run can end before its fault, or be killed
        // when quorate has already forgotten the program.
        const isDone = !existsSync(join(one.profile, "gateway", clientForFile(file)))
        const hasEnded = killed.code === 0
        expect([point, hasEnded ? isDone : killed.code === null]).toEqual([point, true])
        // quorate uses whatever it has by now.
        const token = await session.getToken({ mode: "force", timeoutMs: 2_000 }).catch(() => null)
        const isBack = !readFileSync(file, "utf8").includes("quorate-refresh-")
        ends.push(isBack ? "rclone" : token === null ? "on its way" : "quorate")
        expect([point, await refreshLikeRclone(file)]).toEqual([point, 200])
        expect(await one.run("release", file, "--yes")).toMatchObject({ code: isDone ? 2 : 0 })
        expect([point, await refreshLikeRclone(file), session.status().stage]).toEqual([
          point,
          200,
          "relogin",
        ])
      }

      expect(new Set(ends)).toEqual(new Set(["quorate", "on its way", "rclone"]))
      expect(one.server.counters()).toMatchObject(expectedCounters(options))
    },
  )

  test(
    `the server keeps the login, wherever \`quorate logout --keep-grant\` is killed, if the server ${kind}`,
    { tags },
    async () => {
      const { one, session, whileClosed } = await adoptingLab(options)
      const logout = (fault: Fault | null): ReturnType<typeof runTraced> => {
        const command = ["--profile", one.profile, "logout", "--keep-grant"]
        return runTraced([programOf("packages/cli/src/entry.ts"), ...command], { fault })
      }
      const ends = new Set<string>()
      let current = session
      for (let nth = 1, code: number | null = null; code === null; nth += 1) {
        const { refresh_token: own } = await one.server.mint()
        await current.login({ access_token: "old", refresh_token: own, expires_in: 1 })
        const fault = { call: "fdatasync", nth, what: "signal=KILL" } as const
        const ran = await whileClosed(() => logout(fault))
        ;({ code } = ran.result)
        current = ran.session

        const isLoggedIn = current.status().stage !== "relogin"
        ends.add(isLoggedIn ? "quorate" : "the server")
        const works = isLoggedIn
          ? (await current.getToken({ mode: "force" })).source === "refresh"
          : one.server.isAlive(own)
        expect([nth, works]).toEqual([nth, true])
      }

      expect(ends).toEqual(new Set(["quorate", "the server"]))
      expect(one.server.counters()).toMatchObject(expectedCounters(options))
    },
  )
}
