import { expect, onTestFinished, test } from "vitest"

import { serve } from "../../../adapters/test/api.ts"
import { etcdFleetStore } from "../../src/stores/etcd.ts"

// A real etcd can't be brought to the second response at will.
test.each([
  ["etcdserver: mvcc: database space exceeded", /^etcd is full/],
  ["etcdserver: too many requests", /^etcd is overloaded/],
])("the gRPC code 8 with %j gets its own hint", async (message, hint) => {
  const url = await serve((_, response) => {
    response.writeHead(429, { "content-type": "application/json" })
    response.end(JSON.stringify({ code: 8, message }))
  })
  const store = etcdFleetStore(url)
  onTestFinished(() => store.close?.())

  await expect(store.read("login")).rejects.toMatchObject({ hint: expect.stringMatching(hint) })
})

test.each([
  ["raft proposal dropped", true],
  ["another error", false],
])("a write that gets the gRPC code 2 with %j is repeated: %s", async (message, isRepeated) => {
  let requests = 0
  const url = await serve((_, response) => {
    requests += 1
    response.writeHead(requests === 1 ? 500 : 200, { "content-type": "application/json" })
    response.end(JSON.stringify(requests === 1 ? { code: 2, message } : { succeeded: true }))
  })
  const store = etcdFleetStore(url)
  onTestFinished(() => store.close?.())

  const [write] = await Promise.allSettled([store.swap("login", null, new Uint8Array(1), false)])

  expect([write.status, requests]).toEqual(isRepeated ? ["fulfilled", 2] : ["rejected", 1])
})
