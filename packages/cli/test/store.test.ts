import { mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { resolveFleetOptions } from "../src/store.ts"
import { removeFolder } from "../../../test/helpers/folders.ts"

function withVariables(variables: Readonly<Record<string, string>>): void {
  for (const name of ["QUORATE_STORE", "QUORATE_KEY"]) vi.stubEnv(name, variables[name] ?? "")
  onTestFinished(() => void vi.unstubAllEnvs())
}

const KEY = Buffer.alloc(32, 7).toString("base64")

test.each([
  ["redis://db:6379", "redis"],
  ["rediss://db", "redis"],
  ["redis+sentinel://a:26379,b:26379/main", "redis"],
  ["postgresql://db/app", "postgres"],
  ["https://a:2379,https://b:2379", "etcd"],
])("the command recognizes the kind of store from %s", (url, store) => {
  withVariables({ QUORATE_STORE: url, QUORATE_KEY: KEY })

  expect(resolveFleetOptions({ account: "a" }, "token")).toEqual({
    cluster: { [store]: url, account: "a" },
    key: "env:QUORATE_KEY",
  })
})

test("the command reads the store's URL from a file, and the key from the place that QUORATE_KEY names", () => {
  withVariables({ QUORATE_KEY: "file:/run/secrets/key" })
  const directory = mkdtempSync(join(tmpdir(), "quorate-store-"))
  onTestFinished(() => removeFolder(directory))
  const storeFile = join(directory, "url")
  writeFileSync(storeFile, "postgres://u:p@db/app\n", { mode: 0o600 })

  expect(resolveFleetOptions({ storeFile }, "status")).toEqual({
    cluster: { postgres: "postgres://u:p@db/app", account: undefined },
    key: "file:/run/secrets/key",
  })
})

test("the command looks for a fleet's login under the prefix in QUORATE_PREFIX", () => {
  withVariables({ QUORATE_STORE: "redis://db", QUORATE_KEY: KEY })
  vi.stubEnv("QUORATE_PREFIX", "app1")

  expect(resolveFleetOptions({}, "status")).toMatchObject({ cluster: { prefix: "app1" } })
})

test.for([
  ["1", true],
  ["0", undefined],
] as const)("QUORATE_ACCEPT_DATA_LOSS=%s sets the option to %s", ([value, option]) => {
  withVariables({ QUORATE_STORE: "redis://db", QUORATE_KEY: KEY })
  vi.stubEnv("QUORATE_ACCEPT_DATA_LOSS", value)

  expect(resolveFleetOptions({}, "token")?.cluster.acceptDataLoss).toBe(option)
})

test("QUORATE_SPOOL=false turns the spool off", () => {
  withVariables({ QUORATE_STORE: "redis://db", QUORATE_KEY: KEY })
  vi.stubEnv("QUORATE_SPOOL", "false")

  expect(resolveFleetOptions({}, "token")).toMatchObject({ cluster: { spool: false } })
})

test("`--profile` takes precedence over the store in the environment", () => {
  withVariables({ QUORATE_STORE: "redis://db", QUORATE_KEY: KEY })

  expect(resolveFleetOptions({ profile: "here" }, "token")).toBeNull()
})

test("without a store, `--account` names a login on this machine", () => {
  withVariables({})

  expect(resolveFleetOptions({ account: "work" }, "token")).toBeNull()
})

test.each([
  [{ QUORATE_KEY: KEY }, { account: "a" }, "token", /no store is configured/],
  [{ QUORATE_STORE: "redis://db" }, {}, "token", /needs its key/],
  [{ QUORATE_STORE: "user:secret@db", QUORATE_KEY: KEY }, {}, "token", /not the URL of a store/],
  [{ QUORATE_STORE: "redis://db", QUORATE_KEY: KEY }, {}, "invite", /logins that devices share/],
  [{ QUORATE_KEY: KEY }, { account: "a", profile: "p" }, "token", /omit --account/],
])(
  "the command rejects a store that it cannot use: variables %j, options %j, command %s",
  (variables, choice, command, said) => {
    withVariables(variables)

    expect(() => resolveFleetOptions(choice, command)).toThrow(said)
    expect(() => resolveFleetOptions(choice, command)).not.toThrow(/secret/)
  },
)
