/** Starts a separate etcd for a test: one member on loopback, with its own directory and ports. */

import { mkdtempSync, rmSync } from "node:fs"
import { once } from "node:events"
import { connect } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { freePort } from "../free-port.ts"
import { type Daemon, daemon } from "./daemon.ts"

export interface EtcdServer extends Daemon {
  readonly port: number
  readonly url: string
  /** Calls the JSON gateway as an operator would. */
  admin(path: string, body: object): Promise<unknown>
  remove(): Promise<void>
}

export interface EtcdServerOptions {
  /** More options for etcd. */
  readonly flags?: readonly string[] | undefined
  /**
   * The paths of a certificate and its key. Clients then need a certificate too, signed by this
   * one.
   */
  readonly tls?: { readonly cert: string; readonly key: string } | undefined
}

export async function etcdServer(options: EtcdServerOptions = {}): Promise<EtcdServer> {
  const { flags = [], tls } = options
  const [port, peers] = [await freePort(), await freePort()]
  const directory = mkdtempSync(join(tmpdir(), "quorate-etcd-"))
  const url = `${tls === undefined ? "http" : "https"}://127.0.0.1:${port}`
  const peerUrl = `http://127.0.0.1:${peers}`
  const secured =
    tls === undefined
      ? []
      : [
          "--cert-file",
          tls.cert,
          "--key-file",
          tls.key,
          "--client-cert-auth",
          "--trusted-ca-file",
          tls.cert,
        ]
  const admin = async (path: string, body: object): Promise<unknown> => {
    const answer = await fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) })
    if (!answer.ok) throw new Error(await answer.text())
    return answer.json()
  }
  const server = daemon({
    command: "etcd",
    args: [
      ["--name", "one", "--data-dir", join(directory, "data"), "--logger", "zap"],
      ["--listen-client-urls", url, "--advertise-client-urls", url],
      ["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl],
      ["--initial-cluster", `one=${peerUrl}`],
      secured,
      flags,
    ].flat(),
    cwd: directory,
    // With TLS, etcd only answers clients that have a certificate, so only check that the port is
    // open.
    ready: () => (tls === undefined ? healthy(url) : reach(port)),
  })
  await server.start()
  return {
    ...server,
    port,
    url,
    admin,
    async remove() {
      await server.stop()
      rmSync(directory, { recursive: true, force: true })
    },
  }
}

async function reach(port: number): Promise<void> {
  const socket = connect({ host: "127.0.0.1", port })
  await once(socket, "connect").finally(() => socket.destroy())
}

async function healthy(url: string): Promise<void> {
  const { ok } = await fetch(`${url}/health`)
  if (!ok) throw new Error("not healthy")
}
