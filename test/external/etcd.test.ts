// Tests the fleet store for etcd with a real etcd.

import { once } from "node:events"
import { mkdtempSync, writeFileSync } from "node:fs"
import { createServer, request as ask } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { beforeAll, describe, expect, onTestFinished, test } from "vitest"

import { etcdFleetStore } from "../../packages/fleet/src/stores/etcd.ts"
import type { FleetStore } from "../../packages/fleet/src/stores/fleet-store.ts"
import { freePort } from "../../cluster/free-port.ts"
import {
  type EtcdServer,
  etcdServer,
  type EtcdServerOptions,
} from "../../cluster/stores/etcd-server.ts"
import { realStoreSuite } from "../../packages/fleet/test/stores/subject.ts"
import { selfSigned } from "../../packages/gateway/test/certificate.ts"

const ONE = Uint8Array.of(1)

let server: EtcdServer
beforeAll(async () => {
  server = await etcdServer()
  return () => server.remove()
})

async function started(options?: EtcdServerOptions): Promise<EtcdServer> {
  const own = await etcdServer(options)
  onTestFinished(() => own.remove())
  return own
}

function openFleetStore(url: string): FleetStore {
  const store = etcdFleetStore(url)
  onTestFinished(() => store.close())
  return store
}

describe("etcdFleetStore", () => {
  realStoreSuite(
    () => server,
    (port, prefix) => etcdFleetStore(`http://127.0.0.1:${port}`, { prefix }),
  )
})

test("an etcd that shows its status only to root is used, and `doctor` reports the risk", async () => {
  const { port } = server
  // Imitates the versions that reject this one question.
  const strict = createServer((request, response) => {
    if (request.url === "/v3/maintenance/status") {
      response.writeHead(403).end('{"code":7,"message":"etcdserver: permission denied"}')
      return
    }
    const { headers, method, url: path } = request
    const asked = ask({ host: "127.0.0.1", port, path, method, headers }, (answer) => {
      response.writeHead(answer.statusCode ?? 500, answer.headers)
      answer.pipe(response)
    })
    request.pipe(asked)
  }).listen(0, "127.0.0.1")
  await once(strict, "listening")
  onTestFinished(() => void strict.close())
  const store = openFleetStore(`http://127.0.0.1:${(strict.address() as AddressInfo).port}`)

  expect(await store.signs?.(null)).toBe(null)
  expect(await store.inspect?.()).toContainEqual(
    expect.objectContaining({ name: "restore", hint: expect.stringContaining("update etcd") }),
  )
})

test("a URL can name several members of an etcd after a single scheme", async () => {
  const away = await freePort()
  const store = openFleetStore(`http://127.0.0.1:${away},127.0.0.1:${server.port}`)

  expect(await store.read("nothing")).toBe(null)
})

test("etcd still has every acknowledged write after it was killed", async () => {
  const own = await started()
  const store = openFleetStore(own.url)
  let revision: string | null = null
  for (let at = 0; at < 20; at += 1) {
    revision = await store.swap("a", revision, Uint8Array.of(at), false)
  }
  const runId = await store.runId()

  await own.stop("SIGKILL")
  await own.start()

  expect(await store.read("a")).toEqual({ revision, bytes: Uint8Array.of(19) })
  expect(await store.runId()).toBe(runId)
})

test("an etcd that was restarted may have been restored from a backup, and one that kept running was not", async () => {
  const own = await started()
  const store = openFleetStore(own.url)
  await store.swap("a", null, ONE, false)
  const first = (await store.signs?.(null))?.text ?? null
  await store.swap("b", null, ONE, false)
  expect(await store.signs?.(first)).toMatchObject({ text: first, isNew: false })

  // A directory that was copied back starts in the same way.
  await own.stop()
  await own.start()

  const next = await store.signs?.(first)
  expect(next?.isNew).toBe(true)
  // A restored snapshot has the writes but not their log, and may have the same term.
  const [run, ahead] = next?.text.split(" ") ?? []
  expect((await store.signs?.(`${run} ${Number(ahead) + 100}`))?.isNew).toBe(true)
})

const ROOT = { name: "root", password: "right-horse" }

async function addRoot({ admin }: Pick<EtcdServer, "admin">): Promise<void> {
  await admin("auth/user/add", ROOT)
  await admin("auth/role/add", { name: "root" })
  await admin("auth/user/grant", { user: "root", role: "root" })
  await admin("auth/enable", {})
}

test("an etcd with users gets the name and password, and a wrong password fails at once", async () => {
  const own = await started()
  await addRoot(own)
  const store = openFleetStore(own.url.replace("//", "//root:right-horse@"))
  const told: string[] = []
  store.watch(
    (name) => told.push(name),
    () => told.push("again"),
  )
  await expect.poll(() => told).toEqual(["again"])

  await store.swap("a", null, ONE, true)

  await expect.poll(() => told).toEqual(["again", "a"])
  for (const url of [own.url, own.url.replace("//", "//root:wrong-horse@")]) {
    const error = await openFleetStore(url)
      .read("a")
      .catch((reason: unknown) => reason)
    expect(error).toMatchObject({
      code: "STORE_UNUSABLE",
      hint: expect.stringContaining("password"),
    })
    expect(JSON.stringify([error, String(error)])).not.toContain("horse")
  }
  // After the restart, etcd doesn't know the fleet store's token any more. So the fleet store asks
  // for another one.
  await own.stop()
  await own.start()
  expect((await store.read("a"))?.bytes).toEqual(ONE)
})

test("if etcd rejects the fleet store's password for a while, the fleet store works again as soon as etcd accepts it", async () => {
  const own = await started()
  await addRoot(own)
  const setPassword = async (before: string, password: string): Promise<void> => {
    const user = { ...ROOT, password: before }
    const { token } = (await own.admin("auth/authenticate", user)) as { readonly token: string }
    const body = JSON.stringify({ name: ROOT.name, password })
    const headers = { authorization: token }
    const answer = await fetch(`${own.url}/v3/auth/user/changepw`, {
      method: "POST",
      headers,
      body,
    })
    expect(answer.status).toBe(200)
  }
  const store = openFleetStore(own.url.replace("//", "//root:right-horse@"))
  await store.swap("a", null, ONE, false)

  await setPassword("right-horse", "new-horse")
  await expect(store.read("a")).rejects.toMatchObject({ code: "STORE_UNUSABLE" })
  await setPassword("new-horse", "right-horse")

  expect((await store.read("a"))?.bytes).toEqual(ONE)
})

test("if the rights of an etcd user change, the fleet store gets a new etcd token and continues", async () => {
  const { cert, key } = files()
  const jwt = `jwt,pub-key=${cert},priv-key=${key},sign-method=ES256`
  const own = await started({ flags: ["--auth-token", jwt] })
  await addRoot(own)
  const store = openFleetStore(own.url.replace("//", "//root:right-horse@"))
  const revision = await store.swap("a", null, ONE, false)

  const { token } = (await own.admin("auth/authenticate", ROOT)) as { readonly token: string }
  const headers = { authorization: token }
  const body = JSON.stringify({ name: "other" })
  expect((await fetch(`${own.url}/v3/auth/role/add`, { method: "POST", headers, body })).ok).toBe(
    true,
  )

  expect((await store.read("a"))?.revision).toBe(revision)
})

/** Writes a certificate with the common name `gateway`, and its key. */
function files(): { readonly cert: string; readonly key: string } {
  const directory = mkdtempSync(join(tmpdir(), "quorate-etcd-tls-"))
  const [cert, key] = ["cert", "key"].map((name) => join(directory, name)) as [string, string]
  const made = selfSigned()
  writeFileSync(cert, made.cert)
  writeFileSync(key, made.key)
  return { cert, key }
}

test("an etcd that requires client certificates gets one, and its own certificate must be trusted", async () => {
  const { cert, key } = files()
  const own = await started({ tls: { cert, key } })

  const store = openFleetStore(`${own.url}?cacert=${cert}&cert=${cert}&key=${key}`)
  expect(await store.swap("a", null, ONE, false)).not.toBe(null)

  const [strange, nameless] = [
    openFleetStore(own.url),
    openFleetStore(`${own.url}?cacert=${cert}`),
  ].map((one) => one.read("a").catch((reason: unknown) => reason))
  expect(await strange).toMatchObject({ hint: expect.stringContaining("?cacert=") })
  expect(await nameless).toMatchObject({ code: "STORE_UNREACHABLE" })
})

test("an etcd with users rejects a certificate with a common name, and the hint says what to do", async () => {
  const { cert, key } = files()
  const flags = ["--data-dir", mkdtempSync(join(tmpdir(), "quorate-etcd-users-"))]
  const plain = await started({ flags })
  await addRoot(plain)
  await plain.stop()
  const own = await started({ flags, tls: { cert, key } })
  const url = own.url.replace("//", "//root:right-horse@")

  const reading = openFleetStore(`${url}?cacert=${cert}&cert=${cert}&key=${key}`).read("a")

  await expect(reading).rejects.toMatchObject({
    code: "STORE_UNUSABLE",
    hint: expect.stringContaining("common name"),
  })
})

test("if a URL names several members of etcd, any member that answers is enough", async () => {
  const own = await started()
  const store = openFleetStore(`http://127.0.0.1:1,${own.url}`)

  expect(await store.swap("a", null, ONE, false)).not.toBe(null)
  expect((await store.read("a"))?.bytes).toEqual(ONE)
})

test("`doctor` reports an etcd that is never compacted or that has no access control", async () => {
  const own = await started()
  const store = openFleetStore(own.url)
  const settings = async (): Promise<readonly unknown[]> =>
    ((await store.inspect?.()) ?? []).map(({ isSound, name }) => [name, isSound])
  const put = { request_put: { key: "YQ==", value: "YQ==" } }
  for (let at = 0; at < 100; at += 1) {
    await own.admin("kv/txn", { success: [put] })
  }
  expect(await settings()).toEqual([
    ["access", false],
    ["replicas", false],
    ["compaction", true],
  ])

  await own.admin("kv/compaction", { revision: "50" })
  expect((await store.inspect?.())?.at(-1)?.detail).toBe("old writes are removed")
})
