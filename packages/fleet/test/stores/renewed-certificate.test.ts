import { writeFileSync } from "node:fs"
import { createServer } from "node:https"
import type { AddressInfo } from "node:net"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { EtcdGateway } from "../../src/stores/etcd-gateway.ts"
import { readStoreUrl, SCHEMES } from "../../src/stores/store-url.ts"
import { selfSigned } from "../../../gateway/test/certificate.ts"
import { directory } from "../../../../test/session/profiles.ts"

test("a store's authority that was renewed in its file is trusted without a restart", async () => {
  const [old, next] = [selfSigned(), selfSigned()]
  const server = createServer(old, (_, response) => response.end("{}"))
  await new Promise<void>((ready) => server.listen(0, "127.0.0.1", ready))
  onTestFinished(() => server.close().closeAllConnections())
  const file = join(directory(), "authority.pem")
  writeFileSync(file, old.cert)
  const { port } = server.address() as AddressInfo
  const url = `https://127.0.0.1:${port}?cacert=${file}`
  const etcd = new EtcdGateway([readStoreUrl(url, "etcd", SCHEMES.etcd)])
  onTestFinished(() => etcd.close())
  const ask = (): Promise<unknown> => etcd.call("kv/range", {}, 10_000)
  expect(await ask()).toEqual({})

  server.setSecureContext(next)
  server.closeAllConnections()
  writeFileSync(file, next.cert)

  expect(await ask()).toEqual({})
})
