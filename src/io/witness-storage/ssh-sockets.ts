/**
 * Keeps SSH connections open between calls (`ControlMaster` in ssh_config(5)). That saves all
 * handshakes but the first, which a host may limit and an agent may ask the user to approve.
 */

import { spawnSync } from "node:child_process"
import { mkdtempSync, readdirSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { tryOrNull } from "../../core/base/errors.ts"
import { removeTree } from "../files/remove.ts"
import { packageVersion } from "../package/version.ts"
import { shellWord } from "./git-remote.ts"
import { SCRATCH_PREFIX } from "./scratch-repository.ts"

/** How long a connection stays open after a call, in seconds. */
const PERSIST_S = 5
/** How long a call waits for a connection that another call is opening, in ms. That one may hang. */
const OPENING_MS = 2_000
/** How long ssh may take to end a connection, in ms. That needs no network. */
const EXIT_MS = 1_000
/**
 * A temporary folder that needs no quoting, and leaves room for the socket. Its path may have 103
 * bytes on macOS, of which this file takes 27, and ssh 58.
 */
const SHORT_PATH = /^[\w./-]{1,18}$/

export interface Opener {
  /** Calls share a connection only if this is equal. */
  readonly key: string
  /** The ssh, as a word for the shell. */
  readonly program: string
  readonly env: NodeJS.ProcessEnv
}

interface Connection extends Opener {
  /** The private folder of its socket. */
  readonly folder: string
  /** Aborted when its first call has ended. */
  readonly opening: AbortController
  /** How many calls are using it. ssh fails if the folder is removed while it connects. */
  calls: number
  /** By the wall clock, because the monotonic one stops while the machine sleeps. */
  usedAtMs: number
  /** True if it gets no further calls. It then closes by itself. */
  isAbandoned: boolean
}

export class SshSockets {
  readonly #connections = new Set<Connection>()

  /** Returns those of this process. A bundle has several copies of this module. */
  static ofProcess(): SshSockets {
    const shared = globalThis as Record<symbol, SshSockets | undefined>
    return (shared[Symbol.for(`quorate.ssh-sockets@${packageVersion()}`)] ??= new SshSockets())
  }

  /**
   * Makes one call. A connection is replaced after a failure or a sleep, because it may be dead.
   *
   * @param signal ends the call.
   * @param call gets the options for ssh.
   */
  async use<T>(
    opener: Opener,
    signal: AbortSignal,
    call: (options: string) => Promise<T>,
  ): Promise<T> {
    for (const one of this.#connections)
      if (Math.abs(Date.now() - one.usedAtMs) >= 1_000 * PERSIST_S) this.#abandon(one)
    const { opening } = this.#find(opener.key) ?? {}
    if (opening !== undefined && !this.isOpen(opener.key)) {
      const ended = AbortSignal.any([opening.signal, signal])
      await pause(OPENING_MS, null, { signal: ended }).catch(() => {})
    }
    const connection = this.#find(opener.key) ?? this.#add(opener)
    if (connection === null) return call("-o ControlPath=none")
    connection.calls += 1
    let isOk = false
    try {
      const result = await call(optionsFor(connection))
      connection.usedAtMs = Date.now()
      isOk = socketsOf(connection).length > 0
      return result
    } finally {
      connection.calls -= 1
      connection.opening.abort()
      if (!isOk || connection.isAbandoned) this.#abandon(connection)
    }
  }

  /** True if a call that follows soon needs no new connection. */
  isOpen(key: string): boolean {
    const connection = this.#find(key)
    return connection !== undefined && socketsOf(connection).length > 0
  }

  /** Ends the connections now, because a shutdown would wait for an idle ssh. */
  readonly close = (): void => {
    for (const connection of this.#connections) {
      const { env, program } = connection
      for (const socket of socketsOf(connection)) {
        // ssh requires a host, but doesn't use it.
        const command = `exec ${program} -F /dev/null -S ${shellWord(socket)} -O exit unused`
        spawnSync(command, { env, shell: true, stdio: "ignore", timeout: EXIT_MS })
      }
      this.#remove(connection)
    }
  }

  #find(key: string): Connection | undefined {
    return [...this.#connections].find((one) => one.key === key && !one.isAbandoned)
  }

  /** Returns null if no connection can be kept open. */
  #add(opener: Opener): Connection | null {
    // The ssh that keeps a connection becomes a child of process 1, and Node reaps only those that
    // it has started. So each refresh would leave zombies in a container without an init.
    if (process.pid === 1) return null
    const parent = SHORT_PATH.test(tmpdir()) ? tmpdir() : "/tmp"
    const folder = tryOrNull(() => mkdtempSync(join(parent, SCRATCH_PREFIX)))
    if (folder === null) return null
    if (this.#connections.size === 0) process.on("exit", this.close)
    const connection = {
      ...opener,
      folder,
      opening: new AbortController(),
      calls: 0,
      usedAtMs: Date.now(),
      isAbandoned: false,
    }
    this.#connections.add(connection)
    return connection
  }

  #abandon(connection: Connection): void {
    connection.isAbandoned = true
    if (connection.calls === 0) this.#remove(connection)
  }

  #remove(connection: Connection): void {
    this.#connections.delete(connection)
    if (this.#connections.size === 0) process.off("exit", this.close)
    tryOrNull(() => removeTree(connection.folder))
  }
}

function optionsFor({ folder }: Connection): string {
  return [
    "-o ControlMaster=auto",
    `-o ControlPath=${folder}/%C`,
    `-o ControlPersist=${PERSIST_S}`,
    // Without this, a connection that has died during a call would never close.
    `-o ServerAliveInterval=${PERSIST_S}`,
  ].join(" ")
}

/** Empty if git didn't use SSH. */
function socketsOf({ folder }: Connection): readonly string[] {
  return tryOrNull(() => readdirSync(folder).map((name) => join(folder, name))) ?? []
}
