// The log that users send to support tells the whole life of a login, and never contains a secret.

import { readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { readTokens } from "../../src/core/oauth/answers/tokens.ts"
import { joinCluster, type Session } from "../../src/index.ts"
import { codeOf } from "./calls.ts"
import { directory, open, server } from "./profiles.ts"

/** Collects the lines of a log. `events` leaves out their time and process. */
class Lines {
  readonly all: string[] = []
  readonly log = (line: string): void => void this.all.push(line)

  get events(): readonly string[] {
    return this.all.map((line) => line.replace(/^.*?\] (?:info|debug) /, ""))
  }
}

const forced = async (session: Session, timeoutMs?: number): Promise<string> =>
  (await session.getToken({ mode: "force", timeoutMs })).accessToken

test(
  "the logs of a primary process, an IPC client and another device together tell the whole life of a login, without any secret",
  { tags: "long" },
  async () => {
    const as = await server()
    const { clientId, clientSecret } = as.clients.basic
    const provider = { issuer: as.issuer, clientId, clientSecret: clientSecret ?? "" }
    const [host, ipcClient, other] = [new Lines(), new Lines(), new Lines()]
    const profile = directory()
    const session = await open({ profile, provider, name: "desk", log: host.log })
    const minted = await as.mint({ clientId })
    await session.login(readTokens({ ...minted }).tokens, Date.now())
    const second = await open({ profile, log: ipcClient.log })
    const tokens = [minted.access_token, await forced(second)]
    const { code, ticket } = await session.invite({ code: true })
    const joined = directory()
    const { id } = await joinCluster({ profile: joined, ticket, key: "file", name: "laptop" })
    const third = await open({ profile: joined, log: other.log })
    await expect.poll(() => third.status().generation).toBe(2)
    await as.setOffline(true)
    expect(await codeOf(forced(session, 500))).toBe("TIMEOUT")
    // On a busy machine, the first attempt ends only after that timeout.
    await expect.poll(() => host.events).toContainEqual(expect.stringMatching(/^backing off/))
    await as.setOffline(false)
    tokens.push(await forced(session))
    await session.removeMember(id)
    await expect.poll(() => third.status().cause).toBe("removed")
    await session.logout()
    const isOver = (event: string): boolean => event.startsWith("stage relogin: cause=logged_out")
    await expect.poll(() => [host, ipcClient].every(({ events }) => events.some(isOver))).toBe(true)

    expect(host.events).toEqual(
      expect.arrayContaining([
        "became the primary process",
        expect.stringMatching(/^leader: member=z6Mk\w{8}\.1 term=1 device=desk$/),
        expect.stringMatching(/^log entry login: epoch=1 generation=1 by=z6Mk/),
        expect.stringMatching(
          /^log entry turn: holder=z6Mk\w{8}\.1 epoch=1 generation=1 device=desk$/,
        ),
        expect.stringMatching(/^refresh granted: epoch=1 generation=1 ms=\d+ waitedMs=\d+$/),
        expect.stringMatching(/^device connected: member=z6Mk\S+ device=laptop$/),
        expect.stringMatching(/^refresh unspent: cause=ECONNREFUSED epoch=1 generation=2 /),
        expect.stringMatching(/^backing off before the next attempt: ms=\d+$/),
        expect.stringMatching(/^log entry remove: member=z6Mk/),
      ]),
    )
    expect(ipcClient.events).toEqual(
      expect.arrayContaining([
        "connected to the primary process",
        expect.stringMatching(/^refresh granted: /),
      ]),
    )
    expect(other.events).toContain("this device was removed")
    const log = [host, ipcClient, other].flatMap(({ all }) => all).join("\n")
    const key = readFileSync(join(profile, "key"))
    const secrets = [
      minted.refresh_token,
      clientSecret,
      ticket,
      code,
      ...tokens,
      key.toString("hex"),
    ]
    for (const secret of secrets) {
      expect(secret).toMatch(/.{10}/)
      expect(log).not.toContain(secret)
    }
    // The log must not contain anything that looks like a secret. The refresh tokens that came
    // later and the cluster's keys are known only to the members, so the test cannot search for
    // them.
    expect(log.match(/[\w-]{25,}/g)).toBeNull()
  },
)

test(
  "the log names the device, the address and the cause of a failed dial",
  { tags: "long" },
  async () => {
    const { clientId, issuer } = await server()
    const lines = new Lines()
    const provider = { issuer, clientId }
    const session = await open({ profile: directory(), provider, log: lines.log })
    const [profile, { ticket }] = [directory(), await session.invite()]
    await joinCluster({ profile, ticket, key: "file", name: "laptop" })
    const laptop = await open({ profile })
    await expect.poll(() => lines.events).toContainEqual(expect.stringMatching(/^device connected/))

    await laptop.close()

    const failed = /^dial failed: peer=\w+ address=\/ip\S+ error=ECONNREFUSED ms=\d+ device=laptop$/
    await expect.poll(() => lines.events).toContainEqual(expect.stringMatching(failed))
  },
)
