/** An etcd cluster of three members. Every member accepts writes. */

import { join } from "node:path"

import { freePorts } from "../../free-port.ts"
import { etcdServer } from "../../stores/etcd-server.ts"
import { type Node, NODES, type StoreType } from "./store-type.ts"

type EtcdNode = Awaited<ReturnType<typeof etcdServer>> & Node

export const etcd: StoreType<EtcdNode> = {
  option: "etcd",
  megabytes: 900,
  isEqual: true,
  crash: "SIGKILL",
  urlOf: (ports) => ports.map((port) => `http://127.0.0.1:${port}`).join(),
  async begin(directory) {
    const peers = await freePorts(NODES)
    const urls = peers.map((port) => `http://127.0.0.1:${port}`)
    const cluster = urls.map((url, at) => `node${at}=${url}`).join()
    return Promise.all(
      urls.map(async (url, at) => {
        const data = join(directory, String(at))
        const own = ["--listen-peer-urls", url, "--initial-advertise-peer-urls", url]
        const names = ["--name", `node${at}`, "--initial-cluster", cluster, "--data-dir", data]
        return { ...(await etcdServer({ flags: [...own, ...names] })), data }
      }),
    )
  },
  takeOver: (standbys) => Promise.resolve(standbys),
  async follow(_, former) {
    await former.start()
    return former
  },
  empty: (first) =>
    // The range ends at the first key that no longer starts with `quorate/`.
    first.admin("kv/deleterange", { key: btoa("quorate/"), range_end: btoa("quorate0") }),
}
