// Two laptops and a server that only votes. One laptop can refresh while the other is asleep, and
// the server has no token that could be stolen.

import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { Member } from "../../../cluster/harness/child.ts"
import { createProfiles } from "../../../cluster/harness/founding.ts"
import { loopback } from "../../../cluster/harness/links.ts"
import { freePorts } from "../../../cluster/free-port.ts"
import { readTokens } from "../../../src/core/oauth/answers/tokens.ts"
import { sqliteView } from "../../../src/io/storage/sqlite.ts"
import { startAuthorizationServer } from "../../../cluster/authorization-server/start.ts"
import { decodeState } from "../../../src/io/wire/entries.ts"

const NAMES = ["laptop", "desktop", "server"]
const ASK = { type: "get", mode: "force", timeoutMs: 20_000 } as const

test(
  "two laptops and a witness can refresh after losing any one of them, and the witness never has a token",
  { tags: "long" },
  async () => {
    const as = await startAuthorizationServer()
    onTestFinished(() => as.close())
    const provider = { issuer: as.issuer, clientId: as.clientId }
    const ports = await freePorts(NAMES.length)
    const founded = await createProfiles(NAMES, provider, (_, to) =>
      loopback(ports[NAMES.indexOf(to)] ?? 0),
    )
    onTestFinished(() => founded.remove())
    const places = [...founded.directories.values()]
    for (const { membersFile } of places) {
      const text = readFileSync(membersFile, "utf8")
      writeFileSync(
        membersFile,
        text.replace('"name":"server"', '"name":"server","capability":"witness"'),
      )
    }
    const members = places.map(({ path: profile }, at) => {
      const open = { type: "open", profile, provider, watchMs: 50 } as const
      return new Member({ name: NAMES[at] ?? "", open, changed: () => {}, died: () => {} })
    })
    onTestFinished(() => Promise.all(members.map((one) => one.close())).then(() => {}))
    const [laptop, desktop, server] = members as [Member, Member, Member]
    await Promise.all(members.map((one) => one.start()))
    // With a witness, a login under the old keys is encrypted again, as the next generation.
    await vi.waitFor(() => expect(laptop.seen?.hasHybridKeys).toBe(true))
    const minted = await as.mint()
    const secrets = [minted.access_token, minted.refresh_token]
    const { tokens } = readTokens({ ...minted })
    await laptop.ask({ type: "login", tokens, issuedAtMs: Date.now() })
    await vi.waitFor(() => expect(desktop.seen?.generation).toBe(1))

    await laptop.kill()
    expect(await desktop.ask(ASK)).toMatchObject({ generation: 2, source: "refresh" })
    await laptop.start()
    await vi.waitFor(() => expect(laptop.seen?.generation).toBe(2))
    await desktop.kill()
    expect(await laptop.ask(ASK)).toMatchObject({ generation: 3, source: "refresh" })

    await expect(server.ask(ASK)).rejects.toMatchObject({ code: "DECLINED" })
    const { path = "", stateDb = "" } = founded.directories.get("server") ?? {}
    const files = readdirSync(path, { withFileTypes: true }).filter((one) => one.isFile())
    const whole = files.map(({ name }) => readFileSync(join(path, name), "latin1")).join("\n")
    expect(secrets.filter((secret) => whole.includes(secret))).toEqual([])
    const disk = sqliteView(stateDb).load()?.snapshot.data
    const { keys, members: known } = decodeState(disk ?? new Uint8Array())
    const nameOf = (id: string) => known.find((one) => one.id === id)?.name
    const openers = keys.flatMap(({ wraps }) =>
      wraps.flatMap(({ access, member, refresh }) =>
        access === null && refresh === null ? [] : [nameOf(member)],
      ),
    )
    expect(new Set(openers)).toEqual(new Set(["laptop", "desktop"]))
    expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0, familiesRevoked: 0 })
  },
)
