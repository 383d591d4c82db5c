// Records in formats that are no longer written. They lead from `rt-0` to `rt-2`.

import { cpSync, mkdirSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { refreshOnce } from "../src/index.ts"
import { clientOf } from "./contract.ts"

const FROZEN = join(import.meta.dirname, "../../../test/released/formats/refresh-once")
const SERVER = "https://login.example.com"

/** @param state the directory below the home in which the records are. */
function withRecords(format: string, state: string) {
  vi.stubEnv("XDG_STATE_HOME", join(homedir(), "state"))
  onTestFinished(() => void vi.unstubAllEnvs())
  const folder = join(homedir(), state, "refresh-once")
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  cpSync(join(FROZEN, format), folder, { recursive: true })
  const sent: unknown[] = []
  const server = async (url: string, init: RequestInit): Promise<Response> => {
    if (url.endsWith("/logout")) return new Response()
    sent.push(new URLSearchParams(await new Response(init.body).text()).get("refresh_token"))
    return Response.json({ access_token: "at-3", refresh_token: "rt-3", expires_in: 900 })
  }
  const send = refreshOnce(server, { sender: false })
  const form = { grant_type: "refresh_token", refresh_token: "rt-0" }
  return { send, sent, refresh: () => clientOf(send, async () => {}).post(`${SERVER}/token`, form) }
}

const isLinux = process.platform === "linux"

test.runIf(isLinux).each([
  ["records-in-second-folder", "state"],
  ["records-without-links", ".local/state"],
])("with %s, an old token is refreshed as the newest one", async (format, state) => {
  const { refresh, sent } = withRecords(format, state)

  expect(await refresh()).toMatchObject({ refresh_token: "rt-3" })
  expect(sent).toEqual(["rt-2"])
})

test.runIf(isLinux)(
  "records without links still lead to the newest token after a suspected logout",
  async () => {
    const { refresh, send, sent } = withRecords("records-without-links", ".local/state")

    await send(`${SERVER}/logout`, { method: "POST", headers: { authorization: "Bearer at-2" } })

    expect(await refresh()).toMatchObject({ refresh_token: "rt-3" })
    expect(sent).toEqual(["rt-2"])
  },
)
