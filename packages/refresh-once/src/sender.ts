/**
 * Sends a refresh and keeps the answer. A separate process does this, so that neither `kill -9` nor
 * Ctrl-C loses an answer that is on its way. That process gets the text of the class below. So the
 * class may use only its parameters and what every JavaScript program has, and nothing else from
 * this file or from an import.
 */

import type * as Crypto from "node:crypto"
import type { once as Once } from "node:events"
import type * as FileSystem from "node:fs"
import type * as Http from "node:http"
import type * as Https from "node:https"
import { createRequire } from "node:module"
import type * as Net from "node:net"
import type * as Tls from "node:tls"
import type * as Zlib from "node:zlib"

/** Returns one of Node's own modules. The bundle of a program has no `require` of its own. */
export const load: (module: string) => unknown = createRequire(process.execPath)

type Headers = readonly (readonly [name: string, value: string])[]

export interface HttpRequest {
  /** @defaultValue "POST" */
  readonly method?: "GET" | undefined
  readonly url: string
  readonly headers: Headers
  readonly body: string
  /** The URL of the proxy. Null if this request uses none. */
  readonly proxy: string | null
  readonly timeoutMs: number
  /** True if a redirect led here. A second one isn't followed. */
  readonly isRedirected?: boolean | undefined
}

export interface HttpAnswer {
  /** 0 if no answer came. */
  readonly status: number
  readonly headers: Headers
  readonly body: string
  /** Why there is no answer, or only its beginning. */
  readonly error?: SendError | undefined
}

export interface SendError {
  readonly message: string
  readonly code: string
  /** True if the server can't have seen the request. */
  readonly isUnsent: boolean
}

/** The server's answer as it is kept for the other processes, encrypted. */
export interface KeptAnswer extends HttpAnswer {
  /** The new refresh token. Absent if the server keeps the one that was sent. */
  readonly next?: string | undefined
  /** Where the token came from, and what the caller asked for: see `refresh-request.ts`. */
  readonly place: string
  readonly kind: string
}

/** Sends a request. `leaves` is called right before the server may see it. Never rejects. */
export type Send = (request: HttpRequest, leaves: () => void) => Promise<HttpAnswer>

/**
 * Gets the answer when it is on the disk, and the descriptor of another locked file. Like the class
 * below, it may use nothing from outside. Never throws.
 */
export type Kept = (
  load: (module: string) => unknown,
  answer: KeptAnswer,
  at: number,
  lock: number,
) => void

export interface Job {
  readonly request: HttpRequest
  readonly kind: string
  readonly refreshToken: string
  /** When the access token ends that came with this refresh token, epoch ms. */
  readonly ends: number | undefined
  /** Marks this attempt in the record, epoch ms. */
  readonly sent: number
  /** The folder of the record. */
  readonly folder: string
  readonly place: string
}

/**
 * The class has neither `#` names nor fields of its own. Compilers for older targets replace them
 * with functions outside the class, which the separate process wouldn't have.
 */
export class Sender {
  declare private readonly load: (module: string) => unknown
  declare private readonly files: typeof FileSystem
  declare private readonly once: typeof Once

  /** @param load returns one of Node's own modules, as `require` does. */
  constructor(load: (module: string) => unknown) {
    this.load = load
    this.files = load("node:fs") as typeof FileSystem
    this.once = (load("node:events") as { once: typeof Once }).once
  }

  private get crypto(): typeof Crypto {
    return this.load("node:crypto") as typeof Crypto
  }

  /**
   * Sends the refresh, and writes the answer into the refresh token's record. Both the note that
   * the token has left and the answer are on the disk before anything else happens.
   *
   * @param record the descriptor of the record, which this user's other processes can't lock
   *   meanwhile.
   */
  async refresh(
    record: number,
    { ends, folder, kind, place, refreshToken, request, sent }: Job,
    send: Send = (one, leaves) => this.send(one, leaves),
    kept?: Kept,
    lock: number = record + 1,
  ): Promise<void> {
    const files = this.files
    const room = files.fstatSync(record).size
    const note = (state: object): string => `${JSON.stringify({ ends, ...state })}\n`
    // The note fills the room that is reserved for the answer, so nothing old stays behind it.
    const sending = send(request, () => this.write(record, note({ sent }).padEnd(room)))
    // This is loaded while the request is on its way.
    const { createCipheriv, randomBytes } = this.crypto
    const answer = await sending
    const { body, error, status } = answer
    const isGranted = status >= 200 && status < 300
    const next = isGranted ? this.field(body, "refresh_token") : undefined
    const isSpent = next !== undefined && next !== refreshToken
    const at = Date.now()
    const seconds = Number(this.field(body, "expires_in"))
    // No other program knows the new refresh token yet, so its record needs no lock.
    if (isSpent && seconds > 0)
      try {
        const state = JSON.stringify({ ends: at + seconds * 1_000 })
        const path = this.path(folder, next)
        files.writeFileSync(path, `${state}\n`, { flag: "wx", mode: 0o600 })
        // With `sudo` this process isn't the user, who must be able to open the record.
        const { gid, uid } = files.fstatSync(record)
        files.chownSync(path, uid, gid)
      } catch {
        // Only an attempt after a lost answer needs this.
      }
    const whole = { ...answer, kind, place, ...(isSpent && { next }) }
    const vector = randomBytes(12)
    const box = createCipheriv("aes-256-gcm", this.answerKey(refreshToken), vector)
    const sealed = [vector, box.update(JSON.stringify(whole)), box.final(), box.getAuthTag()]
    const state = { ...(error?.isUnsent !== true && { sent }), at, ...(isSpent && { spent: true }) }
    const text = `${note(state)}${Buffer.concat(sealed).toString("base64")}\n`
    this.write(record, text)
    files.ftruncateSync(record, text.length)
    kept?.(this.load, whole, at, lock)
  }

  /** Returns the path of a refresh token's record. It doesn't tell anybody the token. */
  path(folder: string, refreshToken: string): string {
    const hash = this.crypto.createHash("sha256").update(`refresh-once\n${refreshToken}`)
    return `${folder}/${hash.digest("hex").slice(0, 40)}`
  }

  /** Returns the key for the answer to a refresh token. Only who has the token can make it. */
  answerKey(refreshToken: string): Uint8Array {
    const key = this.crypto.hkdfSync("sha256", refreshToken, "", "refresh-once answer", 32)
    return new Uint8Array(key)
  }

  /**
   * Sends one request with Node's own HTTP. Loading `fetch` would double the time that a new
   * process needs.
   */
  async send(request: HttpRequest, leaves: () => void = () => {}): Promise<HttpAnswer> {
    const url = new URL(request.url)
    const limit = AbortSignal.timeout(request.timeoutMs)
    const chunks: Buffer[] = []
    let [isUnsent, status] = [true, 0]
    let headers: Headers = []
    let error: SendError | undefined
    let socket: Net.Socket | undefined
    try {
      const connecting = this.connect(url, request.proxy, limit)
      // Node's HTTP is loaded while the connection is made.
      const { request: open } = this.load("node:http") as typeof Http
      const connected = await connecting
      socket = connected
      leaves()
      isUnsent = false
      const outgoing = open({
        createConnection: () => connected,
        method: request.method ?? "POST",
        path: `${url.pathname}${url.search}`,
        headers: {
          host: url.host,
          accept: "*/*",
          "user-agent": "node",
          ...Object.fromEntries(request.headers),
          connection: "close",
        },
        signal: limit,
      })
      outgoing.on("error", () => {})
      outgoing.end(request.body)
      const [incoming] = (await this.once(outgoing, "response")) as [Http.IncomingMessage]
      status = incoming.statusCode ?? 0
      headers = Object.entries(incoming.headers).map(([name, value]) => [name, String(value)])
      for await (const chunk of incoming) chunks.push(chunk as Buffer)
    } catch (thrown) {
      const { code = "UNKNOWN", message } = thrown as NodeJS.ErrnoException
      error = limit.aborted
        ? { message: `no answer within ${request.timeoutMs / 1_000} s`, code: "TIMEOUT", isUnsent }
        : { message, code, isUnsent }
    }
    socket?.destroy()
    const { location } = Object.fromEntries(headers)
    // Many frameworks redirect `/token/` to `/token`.
    if ((status === 307 || status === 308) && location && request.isRedirected !== true) {
      const to = new URL(location, url)
      if (to.origin === url.origin)
        return this.send({ ...request, url: to.href, isRedirected: true }, leaves)
    }
    const packed = Buffer.concat(chunks)
    const isZip = error === undefined && packed[0] === 0x1f && packed[1] === 0x8b
    const body = isZip ? (this.load("node:zlib") as typeof Zlib).gunzipSync(packed) : packed
    return { status, headers, body: body.toString(), ...(error && { error }) }
  }

  private async connect(url: URL, proxy: string | null, signal: AbortSignal): Promise<Net.Socket> {
    const net = this.load("node:net") as typeof Net
    const host = url.hostname.replace(/^\[(.*)\]$/, "$1")
    const isSecure = url.protocol === "https:"
    const to = { host, port: Number(url.port || (isSecure ? 443 : 80)), autoSelectFamily: true }
    const ready = async (socket: Net.Socket, event: string): Promise<Net.Socket> => {
      try {
        await this.once(socket, event, { signal })
        return socket
      } catch (error) {
        socket.destroy()
        throw error
      }
    }
    if (!isSecure) return ready(net.connect(to), "connect")
    const tls = this.load("node:tls") as typeof Tls
    const secured = async (ca?: string[]): Promise<Net.Socket> => {
      const through = proxy === null ? to : { socket: await this.tunnel(to, proxy, signal) }
      const servername = net.isIP(host) === 0 ? { servername: host } : {}
      return ready(tls.connect({ ...through, ...servername, ...(ca && { ca }) }), "secureConnect")
    }
    return secured().catch((error: NodeJS.ErrnoException) => {
      // A company's own authority is often only in the system's store, which Node doesn't read by
      // itself. Node 22.15 is the first that can.
      const isUnknown = /^(?:UNABLE_TO_|SELF_SIGNED_CERT|DEPTH_ZERO)/.test(error.code ?? "")
      const isAllowed = !process.env["NODE_OPTIONS"]?.includes("--use-bundled-ca")
      if (!isUnknown || !isAllowed || !("getCACertificates" in tls)) throw error
      return secured([...tls.getCACertificates(), ...tls.getCACertificates("system")])
    })
  }

  /** Opens a connection through a proxy (RFC 9110 §9.3.6). */
  private async tunnel(
    { host, port }: { readonly host: string; readonly port: number },
    proxy: string,
    signal: AbortSignal,
  ): Promise<Net.Socket> {
    const { hostname, password, port: own, protocol, username } = new URL(proxy)
    const proxyHost = hostname.replace(/^\[(.*)\]$/, "$1")
    const isSecure = protocol === "https:"
    const web = this.load(isSecure ? "node:https" : "node:http") as typeof Https
    const login = [username, password].map(decodeURIComponent).join(":")
    const target = `${host.includes(":") ? `[${host}]` : host}:${port}`
    const asked = web.request({
      agent: false,
      host: proxyHost,
      port: own,
      // Without this, Node would expect the destination's certificate from the proxy.
      servername: (this.load("node:net") as typeof Net).isIP(proxyHost) === 0 ? proxyHost : "",
      method: "CONNECT",
      path: target,
      headers: {
        host: target,
        ...(login !== ":" && {
          "proxy-authorization": `Basic ${Buffer.from(login).toString("base64")}`,
        }),
      },
      signal,
    })
    asked.end()
    const [{ statusCode }, socket] = (await this.once(asked, "connect").catch((error: unknown) => {
      throw Object.assign(new Error("the proxy can't be reached", { cause: error }), {
        code: "PROXY_UNREACHABLE",
      })
    })) as [Http.IncomingMessage, Net.Socket]
    if (statusCode === 200) return socket
    socket.destroy()
    throw Object.assign(new Error(`the proxy refuses (${statusCode})`), {
      code: statusCode === 407 ? "PROXY_AUTH" : "PROXY_REFUSED",
    })
  }

  /** Finds a field of an answer, also in one that was cut off. Some servers answer with a form. */
  field(body: string, name: string): string | undefined {
    const json = new RegExp(`"${name}"\\s*:\\s*("(?:[^"\\\\]|\\\\.)+"|\\d+)`).exec(body)?.[1]
    const value = json === undefined ? new URLSearchParams(body).get(name) : JSON.parse(json)
    return value ? String(value) : undefined
  }

  /** Writes from the start of the file. The text is on the disk when this returns. */
  write(file: number, text: string): void {
    const { fsyncSync, writeSync } = this.files
    const bytes = Buffer.from(text)
    for (let at = 0; at < bytes.length;) at += writeSync(file, bytes, at, bytes.length - at, at)
    fsyncSync(file)
  }
}
