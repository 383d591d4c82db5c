/**
 * The part of etcd's JSON gateway that a fleet uses, for tests with real processes on a machine
 * that has no store. Keys and values stay in base64.
 */

import { once } from "node:events"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { json } from "node:stream/consumers"

import { onTestFinished } from "vitest"

interface KeyValue {
  readonly key: string
  readonly value?: string
}

interface Operation {
  readonly request_put?: KeyValue
  readonly request_range?: KeyValue
}

interface Body extends KeyValue {
  readonly compare?: readonly KeyValue[]
  readonly success?: readonly Operation[]
  readonly failure?: readonly Operation[]
}

const HEADER = { cluster_id: "1", raft_term: "1", revision: "1" }
const NO_SPACE = { code: 8, message: "etcdserver: mvcc: database space exceeded" }

export class EtcdStandIn {
  url = ""
  /** True if it rejects writes, as after the alarm NOSPACE. */
  isFull = false
  /** True if it ends each connection without a response. */
  isAway = false
  readonly #values = new Map<string, string | undefined>()
  readonly #watchers = new Set<ServerResponse>()

  static async start(): Promise<EtcdStandIn> {
    const etcd = new EtcdStandIn()
    const server = createServer((request, response) => {
      if (etcd.isAway) return void request.socket.destroy()
      json(request).then(
        (body) => etcd.#respond(request.url ?? "", body as Body, response),
        () => response.destroy(),
      )
    }).listen(0, "127.0.0.1")
    onTestFinished(() => server.close().closeAllConnections())
    await once(server, "listening")
    etcd.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    return etcd
  }

  #respond(path: string, body: Body, response: ServerResponse): void {
    if (path === "/v3/watch") {
      this.#watchers.add(response.on("close", () => this.#watchers.delete(response)))
      return void response.write(`${JSON.stringify({ result: { created: true } })}\n`)
    }
    const { compare = [], failure = [], success = [] } = body
    const succeeded = compare.every(({ key, value }) => this.#values.get(key) === value)
    const operations: readonly Operation[] =
      path === "/v3/kv/put" ? [{ request_put: body }] : succeeded ? success : failure
    if (this.isFull && operations.some(({ request_put: put }) => put !== undefined))
      return void response.writeHead(429).end(JSON.stringify(NO_SPACE))
    const responses = operations.map((operation) => this.#perform(operation))
    response.end(JSON.stringify({ header: HEADER, raftIndex: "1", succeeded, responses }))
  }

  #perform({ request_put: put, request_range: range }: Operation): object {
    if (put !== undefined) {
      this.#values.set(put.key, put.value)
      const notice = `${JSON.stringify({ result: { events: [{ kv: put }] } })}\n`
      if (Buffer.from(put.key, "base64").includes("/change/"))
        for (const watcher of this.#watchers) watcher.write(notice)
    }
    const value = range && this.#values.get(range.key)
    return { response_range: { kvs: value === undefined ? [] : [{ value }] } }
  }
}
