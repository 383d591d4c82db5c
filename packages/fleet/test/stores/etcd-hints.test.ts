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
