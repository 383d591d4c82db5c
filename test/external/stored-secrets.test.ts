// No command prints the user or the password of a real store, whether it accepts them or not.
// test/process/cli/secrets.test.ts has the other places.

import { expect, onTestFinished, test } from "vitest"

import { postgresServer } from "../../cluster/stores/postgres-server.ts"
import { redisServer } from "../../cluster/stores/redis-server.ts"
import { plant, runAll, useStore } from "../process/cli/planted-commands.ts"
import { newReader, secret } from "../process/cli/planted.ts"

const [USER, PASSWORD] = [secret("store_user"), secret("store_password")]

interface Store {
  readonly url: string
  /** Lets the user read, but no longer write. */
  readonly restrict: () => Promise<unknown>
  readonly removeUser: () => Promise<unknown>
  readonly stop: () => Promise<unknown>
}

const STORES: Readonly<Record<string, () => Promise<Store>>> = {
  async Redis() {
    const redis = await redisServer()
    onTestFinished(() => redis.remove())
    await redis.admin("ACL", "SETUSER", USER, "on", `>${PASSWORD}`, "~*", "&*", "+@all")
    return {
      url: redis.url,
      stop: () => redis.stop(),
      restrict: () => redis.admin("ACL", "SETUSER", USER, "-@write", "-@scripting"),
      removeUser: () => redis.admin("ACL", "DELUSER", USER),
    }
  },
  async PostgreSQL() {
    const postgres = await postgresServer()
    onTestFinished(() => postgres.remove())
    await postgres.admin(`CREATE ROLE "${USER}" LOGIN SUPERUSER PASSWORD '${PASSWORD}'`)
    return {
      url: postgres.url,
      stop: () => postgres.stop(),
      restrict: () => postgres.admin(`ALTER ROLE "${USER}" SET default_transaction_read_only = on`),
      removeUser: () => postgres.admin(`ALTER ROLE "${USER}" RENAME TO other`),
    }
  },
}

test.for(Object.entries(STORES))("no command prints a secret of %s", async ([, start]) => {
  const [reader, store] = [await newReader(), await start()]
  const given = await plant(reader, "")
  useStore(reader, Object.assign(new URL(store.url), { username: USER, password: PASSWORD }).href)
  const provider = given.provider.slice(0, given.provider.indexOf("--listen"))

  const worked = await runAll(reader, { ...given, provider, isFailing: true }, (name) =>
    name.startsWith("mcp") ? null : [],
  )
  for (const change of [store.restrict, store.removeUser, store.stop]) {
    await change()
    for (const args of [["status"], ["doctor"], ["init", ...provider], ["token", "--timeout", "2"]])
      await reader.run(args)
  }

  expect(reader.leaks).toEqual([])
  expect(worked).toEqual(expect.arrayContaining(["init", "login", "status", "logout"]))
})
