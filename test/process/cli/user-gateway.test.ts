// @module-tag full

// One gateway serves the programs of all logins of a user. Each login has a process of
// `quorate run`.

import { mkdirSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { placeholderFor } from "../../../packages/gateway/src/clients.ts"
import { freePort } from "../../../cluster/free-port.ts"
import { stateIn } from "../../helpers/portable.ts"
import { type Lab, lab } from "./quorate.ts"

/** Several logins of one user, each with an adopted program. The user's gateway has a free port. */
async function user(count: number): Promise<{
  readonly logins: readonly { readonly one: Lab; readonly refresh: () => Promise<unknown> }[]
  readonly port: number
}> {
  const port = await freePort()
  const logins = []
  let state = ""
  for (let at = 0; at < count; at += 1) {
    const one = await lab({ accessTokenTtlSeconds: 3_600 })
    await one.loggedIn()
    state ||= one.directory
    one.environment = stateIn(state).environment
    const placeholder = placeholderFor(join(one.profile, "gateway"), "adopted.program")
    const body = new URLSearchParams({ grant_type: "refresh_token", refresh_token: placeholder })
    const refresh = async (): Promise<unknown> => {
      const url = `http://127.0.0.1:${port}/oauth/token`
      const answer = await fetch(url, { method: "POST", body })
      return ((await answer.json()) as Record<string, unknown>)["access_token"]
    }
    logins.push({ one, refresh })
  }
  const gateway = join(stateIn(state).folder, "quorate-gateway")
  mkdirSync(gateway, { mode: 0o700, recursive: true })
  writeFileSync(join(gateway, "port"), String(port))
  return { logins, port }
}

const tokenOf = async (one: Lab): Promise<string> => (await one.run("token")).stdout.trim()

test("the programs of two logins get their tokens at the same address, even after the process that served them was killed", async () => {
  const { logins, port } = await user(2)
  const [work, home] = logins as [(typeof logins)[0], (typeof logins)[0]]
  const first = work.one.start("run")
  await first.prints(new RegExp(`listening at http://127.0.0.1:${port}`))
  const second = home.one.start("run")
  await second.prints(/another process of yours serves your programs/)
  const tokens = [await tokenOf(work.one), await tokenOf(home.one)]

  expect(await Promise.all(logins.map(({ refresh }) => refresh()))).toEqual(tokens)
  first.process.kill("SIGKILL")
  await second.prints(new RegExp(`listening at http://127.0.0.1:${port}`))

  await vi.waitFor(async () =>
    expect(await Promise.all(logins.map(({ refresh }) => refresh()))).toEqual(tokens),
  )
})

test("`run`, `status` and `doctor` report a failure if another program uses the gateway's port", async () => {
  const { logins, port } = await user(1)
  const [{ one }] = logins as [(typeof logins)[0]]
  const none = await one.json("status")
  expect(none.value["programs"]).toMatchObject([{ gateway_runs: false }])
  expect((await one.run("status")).stdout).toMatch(/No gateway runs at .*, so .*`quorate .*up`/)
  const stranger = createServer((_, answer) => answer.end('{"error":"unsupported_grant_type"}'))
  await new Promise<void>((resolve) => stranger.listen(port, "127.0.0.1", resolve))
  onTestFinished(() => (stranger.closeAllConnections(), void stranger.close()))

  const running = one.start("run")

  await running.prints(/FAILURE: another program listens/)
  expect((await one.run("status")).stdout).toContain("FAILURE: another program listens")
  const doctor = await one.run("doctor")
  expect(doctor.stdout).toMatch(/fault +programs .*another program listens/)
  expect(doctor.code).not.toBe(0)
})

// After a reboot, either of the two may start first.
test.each(["SIGTERM", "SIGKILL"] as const)(
  "`run` leaves a port that it only serves for an adopted program to `gateway --listen`, and serves it again after %s",
  async (signal) => {
    const { logins, port: usual } = await user(1)
    const [{ one }] = logins as [(typeof logins)[0]]
    const port = await freePort()
    const token = JSON.stringify(await one.server.mint())
    const remote = `type = box\nclient_id = quorate-public\ntoken_url = ${one.server.tokenEndpoint}`
    const file = one.file("rclone.conf", `[files]\n${remote}\ntoken = ${token}\n`)
    const before = one.start("gateway", "--listen", String(port))
    const [, url = ""] = await before.prints(/listening at (http:\S+)/)
    expect(await one.run("adopt", file, "--yes", "--gateway", url)).toMatchObject({ code: 0 })
    before.process.kill("SIGTERM")
    await before.ended
    const origin = "https://app.example"
    const allowedOrigin = async (): Promise<string | null> => {
      const headers = { origin, connection: "close" }
      const answer = await fetch(`${url}/v1/token`, { headers })
      return answer.headers.get("access-control-allow-origin")
    }
    await one.start("run").prints(new RegExp(`listening at http://127.0.0.1:${usual}`))
    expect(await allowedOrigin()).toBeNull()

    const own = one.start("gateway", "--listen", String(port), "--allow-origin", origin)

    await own.prints(new RegExp(`listening at ${url}`))
    expect(await allowedOrigin()).toBe(origin)
    expect(await one.run("gateway", "--listen", String(port))).toMatchObject({ code: 2 })
    own.process.kill(signal)
    await own.ended
    await vi.waitFor(async () => expect(await allowedOrigin()).toBeNull())
  },
)
