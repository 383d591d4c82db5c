// Errors for a package that isn't installed, and for a value that isn't a store.

import { execFileSync } from "node:child_process"

import { Pool } from "pg"
import { expect, test } from "vitest"

import { etcdFleetStore } from "../../src/stores/etcd.ts"
import { postgresFleetStore } from "../../src/stores/postgres.ts"
import { redisFleetStore } from "../../src/stores/redis.ts"

const SECRET = "secret-horse"

test.each([
  ["no URL", () => redisFleetStore(`ada:${SECRET}@host`)],
  ["another store's URL", () => postgresFleetStore(`redis://:${SECRET}@host`)],
  ["a port out of range", () => etcdFleetStore(`http://ada:${SECRET}@host:99999`)],
  ["a lone %", () => redisFleetStore(`redis://:${SECRET}%@host`)],
  ["a database with a name", () => redisFleetStore(`redis://:${SECRET}@host/sessions`)],
  ["a missing file", () => etcdFleetStore(`https://ada:${SECRET}@host?cacert=/nowhere`)],
  ["something else", () => redisFleetStore({} as never)],
  ["a fraction of a replica", () => redisFleetStore("redis://host", { replicas: 0.5 })],
  [
    "a prefix that names no table",
    () => postgresFleetStore("postgres://host/a", { prefix: 'a"; --' }),
  ],
  ["a pool of one", () => postgresFleetStore(new Pool({ max: 1 }))],
])("a store given as %s is rejected at once, and the error contains no password", (_, open) => {
  let error: unknown
  try {
    open()
  } catch (reason) {
    error = reason
  }

  expect(error).toMatchObject({ code: "INVALID_OPTIONS", kind: "usage" })
  expect(JSON.stringify([error, String(error), (error as Error).cause])).not.toContain(SECRET)
})

test.each(["#", "/", "?"])(
  "a store's URL whose password has an unescaped %s is rejected, and the error names the escape",
  (character) => {
    const escape = `${character} as ${encodeURIComponent(character)}`
    for (const start of ["long", "12"]) {
      const password = `${start}${character}${SECRET}`
      const opened = [
        () => redisFleetStore(`redis://ada:${password}@127.0.0.1:1/0`),
        () => redisFleetStore(`redis+sentinel://ada:${password}@127.0.0.1:1,127.0.0.1:2/name`),
        () => postgresFleetStore(`postgres://ada:${password}@127.0.0.1:1/app`),
      ]
      for (const open of opened)
        expect(open).toThrow(expect.objectContaining({ hint: expect.stringContaining(escape) }))
    }
  },
)

test("a store's URL may have an @ in the path of a file", () => {
  expect(() => redisFleetStore("redis://127.0.0.1:1/0?cacert=/nowhere@all/ca.pem")).toThrow(
    "can't read the file that `cacert`",
  )
  expect(() => redisFleetStore("unix:///run/a@b/redis.sock")).not.toThrow()
})

test("if a store's package is not installed, the error says what to install", () => {
  const source = new URL("../../src/stores", import.meta.url).href
  const program = `
    const { registerHooks } = await import("node:module")
    const { redisFleetStore } = await import("${source}/redis.ts")
    const { postgresFleetStore } = await import("${source}/postgres.ts")
    registerHooks({ resolve(name) {
      throw Object.assign(new Error("Cannot find package '" + name + "'"), { code: "ERR_MODULE_NOT_FOUND" })
    } })
    const engines = [redisFleetStore("redis://127.0.0.1:1"), postgresFleetStore("postgres://127.0.0.1:1/a")]
    const errors = await Promise.all(engines.map((one) => one.read("a").catch((error) => error)))
    console.log(JSON.stringify(errors.map(({ code, hint }) => [code, hint])))`
  const args = ["--conditions=quorate-source", "--input-type=module", "--eval", program]

  const said = execFileSync(process.execPath, args, { encoding: "utf8" })

  expect(JSON.parse(said)).toEqual([
    ["INVALID_OPTIONS", "run: npm install ioredis"],
    ["INVALID_OPTIONS", "run: npm install pg"],
  ])
})
