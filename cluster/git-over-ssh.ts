/**
 * A git repository behind a real OpenSSH server on this machine, for tests and benchmarks. Its keys
 * and its SSH configuration exist only in the given folder.
 */

import { type ChildProcess, execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { type AddressInfo, createServer, type Socket } from "node:net"
import { userInfo } from "node:os"
import { dirname, join } from "node:path"
import type { Readable, Writable } from "node:stream"
import { setTimeout as pause } from "node:timers/promises"

const SSHD = "/usr/sbin/sshd"

export const hasSshServer: boolean = existsSync(SSHD)

export interface GitOverSsh {
  readonly url: string
  /** The bare repository. */
  readonly path: string
  /** The user's private key, which has no passphrase. */
  readonly key: string
  /** The file of the client's configuration. It names no key. */
  readonly config: string
  /** A value for `GIT_SSH_COMMAND`, with the configuration and the key. */
  readonly command: string
  /** The time that is added to each round trip, in ms. */
  roundTripMs: number
  connections: number
  /** The open connections become silent, as after a sleep. New ones work. */
  freeze(): void
  close(): Promise<void>
}

export async function gitOverSsh(folder: string): Promise<GitOverSsh> {
  const at = (name: string): string => join(folder, name)
  const [path, key, config] = [at("private.git"), at("key"), at("ssh_config")]
  execFileSync("git", ["init", "--quiet", "--bare", path])
  const sshdConfig = configureServer(at("host"), key)
  const running = new Map<ChildProcess, Socket>()
  const responsive = new Set<Socket>()

  const relay = (client: Socket, from: Readable, to: Writable): void => {
    let queue: Promise<unknown> = pause(served.roundTripMs)
    const later = (act: () => void): void => {
      const due = pause(served.roundTripMs / 2)
      queue = queue.then(() => due).then(() => responsive.has(client) && act())
    }
    from.on("data", (data: Buffer) => later(() => to.write(data)))
    from.on("end", () => later(() => to.end()))
    to.on("error", () => {})
  }
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
    served.connections += 1
    const sshd = spawn(SSHD, ["-i", "-f", sshdConfig], { stdio: ["pipe", "pipe", "ignore"] })
    running.set(sshd, client)
    responsive.add(client)
    relay(client, client, sshd.stdin)
    relay(client, sshd.stdout, client)
  })
  await once(server.listen(0, "127.0.0.1"), "listening")

  writeFileSync(at("known_hosts"), `storage ${readFileSync(at("host.pub"), "utf8")}`)
  const options = {
    HostName: "127.0.0.1",
    Port: (server.address() as AddressInfo).port,
    HostKeyAlias: "storage",
    UserKnownHostsFile: at("known_hosts"),
    // Without this, ssh would try the keys of the person who runs the test.
    IdentityFile: at("absent"),
  }
  writeFileSync(config, linesOf(options))
  const served: GitOverSsh = {
    url: `${userInfo().username}@localhost:${path}`,
    path,
    key,
    config,
    command: `ssh -F ${config} -i ${key}`,
    roundTripMs: 0,
    connections: 0,
    freeze: () => responsive.clear(),
    async close() {
      server.close()
      const ends = [...running].map(async ([sshd, client]) => {
        client.destroy()
        sshd.stdin?.destroy()
        if (sshd.exitCode === null && sshd.signalCode === null) await once(sshd, "exit")
      })
      await Promise.all(ends)
    },
  }
  return served
}

/** Makes both keys, and returns the file of the server's configuration. */
function configureServer(hostKey: string, userKey: string): string {
  for (const file of [hostKey, userKey])
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", file])
  // As root, sshd needs this empty folder. Its service would have made it.
  if (process.getuid?.() === 0) mkdirSync("/run/sshd", { mode: 0o755, recursive: true })
  const options = {
    HostKey: hostKey,
    AuthorizedKeysFile: `${userKey}.pub`,
    AuthenticationMethods: "publickey",
    AcceptEnv: "GIT_PROTOCOL",
    // The shell would otherwise run the startup files of the person who runs the test.
    SetEnv: `HOME=${dirname(hostKey)}`,
    ForceCommand: 'git-shell -c "$SSH_ORIGINAL_COMMAND"',
    StrictModes: "no",
    UsePAM: "no",
  }
  writeFileSync(`${hostKey}.config`, linesOf(options))
  return `${hostKey}.config`
}

function linesOf(options: Readonly<Record<string, number | string>>): string {
  return Object.entries(options)
    .map(([name, value]) => `${name} ${value}\n`)
    .join("")
}
