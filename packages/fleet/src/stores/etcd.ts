/**
 * Stores a fleet's records in etcd 3.4 or newer. Each record has two keys, written in one
 * transaction: the record itself, and its revision, which is compared and watched. So watchers
 * don't receive whole records, and a restored backup never repeats a revision.
 */

import { randomBytes } from "node:crypto"

import type {
  RecordChangeListener,
  FleetStore,
  StoreFinding,
  StoreRecord,
  DataLossIndicators,
} from "./fleet-store.ts"
import { nullIfWithheld, invalidOption } from "./errors.ts"
import {
  EtcdGateway,
  EtcdRefusal,
  type Json,
  COMMON_NAME_REJECTED_CODE,
  UNAUTHENTICATED,
} from "./etcd-gateway.ts"
import { etcdFindings } from "./etcd-findings.ts"
import { storeDisplayName, readStoreUrl, SCHEMES, secretsOfUrl } from "./store-url.ts"
import { Store, type StoreOptions } from "./store.ts"
import type { ChangeConnection } from "./subscription.ts"

interface EtcdFleetStoreOptions {
  /** The first part of all keys. @defaultValue "quorate" */
  readonly prefix?: string | undefined
}

const CONNECT_MS = 5_000
/**
 * etcd reads the index of its log and the revision one after the other, so their difference may be
 * off by this much.
 */
const AHEAD_TOLERANCE = 10
/** The end of a revision that watchers are notified about. */
const NOTIFY_MARK = "!"
/**
 * The end of a key that is only written to notify watchers, and deleted at once. No login's name
 * ends with it.
 */
const NOTICE_ONLY_MARK = "\u0001"
/**
 * The gRPC codes of errors after which another attempt may succeed: timeout, aborted, internal,
 * unavailable, and an expired token.
 */
const TEMPORARY_ERRORS = new Set([4, 10, 13, 14, UNAUTHENTICATED])
const FORBIDDEN = 7
const EXHAUSTED = 8
const HINTS: Readonly<Record<number, string>> = {
  3: "check the user and password in the URL",
  16: "check the user and password in the URL",
  [COMMON_NAME_REJECTED_CODE]:
    "if etcd has users, it rejects client certificates with a common name: use one without",
}
/**
 * @param store the URLs of the members of one cluster, separated by commas. @throws QuorateError
 *   `INVALID_OPTIONS`
 */
export function etcdFleetStore(store: string, options: EtcdFleetStoreOptions = {}): FleetStore {
  if (typeof store !== "string") throw invalidOption("etcd must be a URL")
  const [, scheme = ""] = /^\s*(\w+:\/\/)/.exec(store) ?? []
  const urls = store
    .split(",")
    .map((text) => (text.includes("://") ? text.trim() : scheme + text.trim()))
    .map((text) => readStoreUrl(text, "etcd", SCHEMES.etcd))
  const label = urls.map((url) => storeDisplayName("etcd", url)).join(", ")
  const isAnonymous = urls.every(
    ({ params, username }) => username === undefined && !params.has("cert"),
  )
  const named = { label, secrets: secretsOfUrl(store) }
  return new EtcdFleetStore(new EtcdGateway(urls), named, options.prefix ?? "quorate", isAnonymous)
}

class EtcdFleetStore extends Store implements FleetStore {
  readonly #gateway: EtcdGateway
  readonly #prefix: string
  /** True if requests carry neither a user nor a certificate. */
  readonly #isAnonymous: boolean

  constructor(
    gateway: EtcdGateway,
    named: Pick<StoreOptions, "label" | "secrets">,
    prefix: string,
    isNameless: boolean,
  ) {
    super({
      ...named,
      authority: "cacert",
      mayRetry: (error) => !(error instanceof EtcdRefusal) || isTemporary(error),
      hintFor(error) {
        if (!(error instanceof EtcdRefusal)) return undefined
        if (error.grpc === EXHAUSTED) return exhaustionHint(error)
        const isForbidden = error.grpc === FORBIDDEN
        return isForbidden ? `give the user's role readwrite on ${prefix}/` : HINTS[error.grpc]
      },
      listen: (tell) => this.#listen(tell),
    })
    this.#isAnonymous = isNameless
    this.#gateway = gateway
    this.#prefix = prefix
  }

  async read(name: string): Promise<StoreRecord | null> {
    const { change, record } = this.#keys(name)
    const answer = await this.#ask("kv/txn", {
      success: [change, record].map((key) => ({ request_range: { key } })),
    })
    const [revision, bytes] = firstValues(answer)
    if (revision === undefined || bytes === undefined) return null
    return { revision: revision.toString(), bytes: new Uint8Array(bytes) }
  }

  async swap(
    name: string,
    from: string | null,
    bytes: Uint8Array,
    tell: boolean,
  ): Promise<string | null> {
    const { change, record } = this.#keys(name)
    const revision = randomBytes(12).toString("base64url") + (tell ? NOTIFY_MARK : "")
    const unchanged =
      from === null
        ? { target: "CREATE", create_revision: "0" }
        : { target: "VALUE", value: base64(from) }
    const answer = await this.#ask("kv/txn", {
      compare: [{ key: change, result: "EQUAL", ...unchanged }],
      success: [
        { request_put: { key: record, value: base64(bytes) } },
        { request_put: { key: change, value: base64(revision) } },
      ],
      failure: [{ request_range: { key: change } }],
    })
    // The same write may arrive twice. The second one then finds its own revision, and counts as
    // done.
    const isWritten =
      answer["succeeded"] === true || firstValues(answer)[0]?.toString() === revision
    return isWritten ? revision : null
  }

  async notify(name: string): Promise<void> {
    const { change } = this.#keys(name + NOTICE_ONLY_MARK)
    await this.#ask("kv/put", { key: change, value: base64(NOTIFY_MARK) })
    await this.#ask("kv/deleterange", { key: change })
  }

  /**
   * Only checks that the revision is still the newest one, because etcd answers a write only when a
   * majority of its members has it.
   */
  async secure(name: string, revision: string): Promise<boolean> {
    const { change } = this.#keys(name)
    const reply = await this.#ask("kv/txn", { success: [{ request_range: { key: change } }] })
    return firstValues(reply)[0]?.toString() === revision
  }

  async runId(): Promise<string | null> {
    const { header } = await this.#ask("kv/range", { key: this.#keys("").change })
    const { cluster_id: id } = (header ?? {}) as Json
    return typeof id === "string" ? id : null
  }

  /**
   * Each write takes a place in the log, and so do other entries. So the log's index is ahead of
   * the revision by a number that only grows. A restored snapshot has the writes but no log, so the
   * number is smaller. A directory that was copied back starts another term, as each election does.
   */
  async signs(noted: string | null): Promise<DataLossIndicators | null> {
    const status = await nullIfWithheld(this.#ask("maintenance/status", {}))
    if (status === null) return null
    const { header, raftIndex } = status
    const { cluster_id: cluster, raft_term: term, revision } = (header ?? {}) as Json
    const run = `${String(cluster)}.${String(term)}`
    const ahead = Number(raftIndex) - Number(revision)
    const [notedRun, notedAhead] = noted?.split(" ") ?? []
    const isNew = notedRun !== run || ahead < Number(notedAhead) - AHEAD_TOLERANCE
    return { run, text: isNew || noted === null ? `${run} ${ahead}` : noted, isNew }
  }

  async inspect(): Promise<readonly StoreFinding[]> {
    const key = this.#keys("").change
    const [status, members] = await Promise.all([
      nullIfWithheld(this.#ask("maintenance/status", {})),
      nullIfWithheld(this.#ask("cluster/member/list", {})),
    ])
    const isWhole = await this.#ask("kv/range", { key, revision: "1" }).then(
      () => true,
      () => false,
    )
    const { revision } = (status?.["header"] ?? {}) as Json
    return etcdFindings({
      isOpen: this.#isAnonymous,
      members: members === null ? null : (members["members"] as readonly unknown[]).length,
      status: status && { revision: Number(revision), bytes: Number(status["dbSize"]) },
      isWhole,
    })
  }

  override async close(): Promise<void> {
    await super.close()
    this.#gateway.close()
  }

  #keys(name: string): { readonly change: string; readonly record: string } {
    return {
      change: base64(`${this.#prefix}/change/${name}`),
      record: base64(`${this.#prefix}/record/${name}`),
    }
  }

  #ask(path: string, body: Json): Promise<Json> {
    return this.callWithRetries((forMs) => this.#gateway.call(path, body, forMs))
  }

  async #listen(tell: RecordChangeListener): Promise<ChangeConnection> {
    const first = `${this.#prefix}/change/`
    // The end of the range is the first key that no longer starts with `first`. "0" follows "/".
    const range = { key: base64(first), range_end: base64(`${this.#prefix}/change0`) }
    const body = { create_request: { ...range, filters: ["NODELETE"] } }
    let onNotice: (revision: string) => void = () => undefined
    const line = await this.#gateway.stream("watch", body, CONNECT_MS, (result) => {
      for (const { kv } of (result["events"] ?? []) as readonly { readonly kv?: Json }[]) {
        const name = decodeBase64(kv?.["key"]).toString().slice(first.length)
        const revision = decodeBase64(kv?.["value"]).toString()
        if (name === "") onNotice(revision)
        else if (revision.endsWith(NOTIFY_MARK)) tell(name.replace(NOTICE_ONLY_MARK, ""), null)
      }
    })
    const check = async (): Promise<void> => {
      // A watch can't be asked whether it still works, so write something that it has to report.
      const value = randomBytes(9).toString("base64url")
      const arrived = new Promise<void>((resolve) => {
        onNotice = (revision) => revision === value && resolve()
      })
      const put = { key: base64(first), value: base64(value) }
      await this.#gateway.call("kv/put", put, CONNECT_MS)
      await arrived
    }
    return { ...line, check }
  }
}

function base64(text: string | Uint8Array): string {
  return Buffer.from(text as string).toString("base64")
}

function decodeBase64(value: unknown): Buffer {
  return Buffer.from(typeof value === "string" ? value : "", "base64")
}

/** Returns the first value of each range in a transaction, or undefined if the range is empty. */
function firstValues(answer: Json): readonly (Buffer | undefined)[] {
  const responses = (answer["responses"] ?? []) as readonly Json[]
  return responses.map((response) => {
    const range = (response["response_range"] ?? {}) as Json
    const [first] = (range["kvs"] ?? []) as readonly Json[]
    return first === undefined ? undefined : decodeBase64(first["value"])
  })
}

/** While its leader moves, etcd drops writes with the code "unknown", which lasting errors have too. */
function isTemporary({ grpc, message }: EtcdRefusal): boolean {
  return TEMPORARY_ERRORS.has(grpc) || message.includes("raft proposal dropped")
}

/** etcd has one code for a full database and for too many requests. Only its text differs. */
function exhaustionHint({ message }: EtcdRefusal): string {
  return message.includes("space exceeded")
    ? "etcd is full: run etcdctl compact, defrag and alarm disarm"
    : "etcd is overloaded: check its disk's latency and its other clients, then try again"
}
