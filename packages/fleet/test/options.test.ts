import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { openSession } from "../../../src/index.ts"
import { type FleetKey, readFleetKey } from "../src/secret.ts"
import type { FleetSessionOptions } from "../src/types.ts"
import { isPosix } from "../../../test/helpers/portable.ts"

const KEY = Buffer.alloc(32, 7)

/** Nothing listens there. The options are checked before anybody connects. */
const STORE = { redis: "redis://127.0.0.1:1" }

test.each<[unknown, RegExp]>([
  [{ cluster: STORE }, /key/],
  [{ cluster: { ...STORE, etcd: "http://127.0.0.1:2" }, key: "env:K" }, /one store/],
  [{ cluster: { ...STORE, account: "" }, key: "env:K" }, /cluster\.account/],
  [{ cluster: { ...STORE, account: "a".repeat(129) }, key: "env:K" }, /cluster\.account/],
  [{ cluster: { ...STORE, acount: "a" }, key: "env:K" }, /unknown: "acount"/],
  [{ cluster: { ...STORE, spool: "here" }, key: "env:K" }, /cluster\.spool/],
  [{ cluster: { ...STORE, prefix: "A b" }, key: "env:K" }, /cluster\.prefix/],
  [{ cluster: { ...STORE, listen: "postgres://x" }, key: "env:K" }, /cluster\.listen/],
  [{ cluster: STORE, key: "env:K", profile: "/p" }, /unknown: "profile"/],
  [
    {
      cluster: STORE,
      key: "env:K",
      provider: { issuer: "http://127.0.0.1:1", clientId: "c", replaces: [] },
    },
    /provider\.replaces/,
  ],
  [{ cluster: STORE, key: KEY.toString("base64") }, /env:NAME/],
  [{ cluster: { redis: "http://127.0.0.1:1" }, key: "env:K" }, /redis/],
])("a session in a store rejects wrong options: %j", async (options, said) => {
  vi.stubEnv("K", KEY.toString("base64"))
  onTestFinished(() => void vi.unstubAllEnvs())

  const error = await openSession(options as FleetSessionOptions).catch((reason: unknown) => reason)

  expect(error).toMatchObject({ code: "INVALID_OPTIONS", message: expect.stringMatching(said) })
  expect(String(error)).not.toContain(KEY.toString("base64"))
})

test("a fleet's key can come from the environment or a file", async () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-key-"))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const text = KEY.toString("base64")
  writeFileSync(join(directory, "key"), `${text}\n`)
  vi.stubEnv("FLEET_KEY", text)
  onTestFinished(() => void vi.unstubAllEnvs())
  const places: FleetKey[] = ["env:FLEET_KEY", `file:${directory}/key`]

  for (const place of places) expect(Buffer.from(await readFleetKey(place))).toEqual(KEY)
})

test.runIf(isPosix)("a fleet's key can come from a program", async () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-key-"))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  writeFileSync(join(directory, "ask"), `#!/bin/sh\necho ${KEY.toString("base64")}\n`)
  chmodSync(join(directory, "ask"), 0o700)

  expect(Buffer.from(await readFleetKey(`command:${directory}/ask`))).toEqual(KEY)
})

test("an error about a fleet's key names only as much of its place as exists", async () => {
  vi.stubEnv("SHORT", "c2hvcnQ=")
  onTestFinished(() => void vi.unstubAllEnvs())
  const folder = import.meta.dirname

  for (const [place, name] of [
    ["env:SHORT", "SHORT does not contain"],
    ["env:c2hvcnQ", "the variable that `key` names is not set"],
    [`file:${folder}/c2hvcnQ/c2hvcnQ=`, `the file under ${folder} cannot be read`],
    ["command:/c2hvcnQ=", "the file has failed (ENOENT)"],
  ] as const) {
    const error = await readFleetKey(place).catch((reason: unknown) => reason)
    expect(error).toMatchObject({ code: "KEY_UNUSABLE", message: expect.stringContaining(name) })
    expect(String(error)).not.toContain("c2hvcnQ")
  }
})
