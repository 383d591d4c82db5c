// If a process can no longer read the record of its login, its callers learn why, and do not have
// to wait for their time-out.

import { expect, onTestFinished, test, vi } from "vitest"

import { memoryEngine } from "../../../cluster/simulate/world/fleet-store.ts"
import { fleetKeys } from "../src/member/fleet-key.ts"
import { OpenAccounts } from "../src/accounts.ts"
import { Fleet } from "../src/fleet.ts"
import { pack, unpack } from "../../../src/io/wire/pack.ts"
import { parseFleetOptions } from "../src/wire/options.ts"
import { login, server } from "../../../test/session/profiles.ts"

const KEY = new Uint8Array(32)

test.each([
  ["a newer release", KEY, "record_outdated", "OUTDATED"],
  ["another key", new Uint8Array(32).fill(1), "key_unusable", "KEY_UNUSABLE"],
])(
  "callers learn at once that the record of their login was written with %s",
  async (_, key, statusCause, code) => {
    const as = await server()
    const store = memoryEngine()
    const provider = { issuer: as.issuer, clientId: as.clientId }
    const given = { cluster: { redis: "redis://127.0.0.1:1" }, key: "env:NOT_READ", provider }
    const accounts = new OpenAccounts(
      new Fleet(parseFleetOptions(given, true), store.open(), [KEY], null),
    )
    onTestFinished(() => accounts.close())
    const fleetStore = store.open()
    const names: string[] = []
    fleetStore.watch(
      (name) => names.push(name),
      () => {},
    )
    const session = await accounts.open("acme")
    await login(as, session)
    await vi.waitFor(() => expect(names).not.toEqual([]))
    const [name = ""] = names
    const found = await fleetStore.read(name)
    const record = unpack(fleetKeys([KEY]).records.open(found?.bytes ?? KEY, name)) as object
    const written = fleetKeys([key]).records.seal(pack({ ...record, more: 1 }), name)

    await fleetStore.swap(name, found?.revision ?? null, written, true)

    await expect(session.getToken({ mode: "force" })).rejects.toMatchObject({
      code: "NO_VALID_TOKEN",
      statusCause,
    })
    await expect(session.logout()).rejects.toMatchObject({ code })
    expect((await session.getToken()).generation).toBe(1)
    expect(as.counters().posts).toBe(0)
  },
)
