/**
 * The primary process's side of the refresh worker process. It starts the worker when a refresh is
 * likely, instructs it to send, reads its response, and keeps it for the next order. Where no such
 * process can be started, the primary sends the request itself (`inline.ts`), but never after an
 * order was given.
 *
 * The refresh worker takes the machine's lock itself, so that the lock stays taken when the primary
 * process dies. It is also the member's {@link Watchdog}.
 */

import { existsSync, writeFileSync } from "node:fs"

import { errorCodeOrNull, tryOrNull } from "../../core/base/errors.ts"
import { withTimeoutOrNull } from "../../core/base/wait.ts"
import type { Exchange } from "../../core/oauth/types.ts"
import { isObsolete } from "../../core/refresh/attempts.ts"
import type { AttemptKey, TokenKey } from "../../core/refresh/types.ts"
import type {
  RefreshWorker,
  AttemptVerdict,
  CommitterLimits,
  RefreshRequest,
  SendResult,
  Watchdog,
} from "../../core/ports/refresh-worker.ts"
import { removeDraft } from "../../io/files/remove.ts"
import type { Log } from "../../core/ports/log.ts"
import { InlineRefreshWorker, type InlineRefreshWorkerOptions } from "./inline.ts"
import {
  encodePipeMessage,
  type FromRefreshWorker,
  PipeReader,
  type ToRefreshWorker,
  type RefreshWorkerSetup,
} from "./pipe-messages.ts"
import {
  dependsOnFuse,
  noteWorkerFallback,
  refreshWorkerArguments,
  startDetached,
  takePrestartedWorker,
  workerTextArguments,
} from "./start-process.ts"
import type { ChildProcess } from "node:child_process"
import type { Socket } from "node:net"
import { proxyOf } from "../../io/http/proxy.ts"
import { warnOnce } from "../../io/http/warn-once.ts"
import type { WorkerSendJob } from "./send-request.ts"

export interface DetachedRefreshWorkerOptions extends InlineRefreshWorkerOptions {
  readonly files: { readonly journal: string; readonly lock: string; readonly hostLock: string }
  /** See {@link RefreshWorkerSetup} for these two. */
  readonly committer: readonly string[]
  readonly handover?: (() => Uint8Array) | undefined
  /** See {@link Watchdog.limits}. */
  readonly limits?: CommitterLimits | undefined
  /** The file that exists while the watchdog is armed. Without one, there is no watchdog. */
  readonly lockMarker?: string | undefined
  /**
   * The arguments that start the refresh worker. Null if it can't be started.
   *
   * @defaultValue how this application can start it
   */
  readonly program?: readonly string[] | null | undefined
  /** This process writes the log, because no process reads a refresh worker's streams. */
  readonly log?: Log | null | undefined
}

/** An unused refresh worker stays for this long, in ms. */
const IDLE_MS = 60_000
/**
 * Wait this long until a new refresh worker is ready, in ms. A start takes about 50 ms. An
 * executable that isn't Node, such as a hardened Electron, never says that it is ready.
 */
const READY_TIMEOUT_MS = 5_000
/** After a failed start, no other start is tried for this long, in ms. */
const RETRY_START_AFTER_MS = 600_000
/**
 * When the refresh worker's pipe has closed, wait at most this long for its process to exit, in ms.
 * That frees its lock.
 */
const ENDING_MS = 2_000

/**
 * Sends from a separate process, which survives this one. Sends from this process if no other one
 * can be started.
 */
export class DetachedRefreshWorker extends InlineRefreshWorker {
  readonly watchdog: Watchdog | undefined
  readonly #options: DetachedRefreshWorkerOptions
  readonly #program: readonly string[] | null
  /** The process that was started last. It waits for an order or carries one out. */
  #newestProcess: RefreshWorkerProcess | null = null
  /**
   * Until when no start is tried. Null if no start has failed since a refresh worker last did its
   * work.
   */
  #failedUntilMs: number | null = null
  #sending: AttemptKey | null = null
  #isWithdrawn = false
  #isClosed = false
  /** The marker, while this run has armed the watchdog. */
  #watched: string | null = null
  /** A process that could not send. It gets no further order, but is still the watchdog. */
  #retiredProcess: RefreshWorkerProcess | null = null

  constructor(options: DetachedRefreshWorkerOptions) {
    super(options)
    this.#options = options
    this.#program = options.program === undefined ? refreshWorkerArguments() : options.program
    const { lockMarker } = options
    this.watchdog = lockMarker === undefined ? undefined : this.#watchdogWith(lockMarker)
    // No API tells the state of a fuse, and `kind` must not promise a process that can't start.
    if (lockMarker !== undefined && dependsOnFuse()) void this.#ready()
  }

  override get kind(): RefreshWorker["kind"] {
    return this.#program === null || this.#failedUntilMs !== null ? "inline" : "process"
  }

  override standBy(): void {
    const worker = this.#start()
    // A failed start is reported now, and not only at the refresh.
    if (worker?.isReady === false)
      void worker.ready.then((isReady) => (isReady ? worker : this.#ready()))
  }

  override dial(url: string): void {
    const worker = this.#start()
    if (worker === null) super.dial(url)
    else worker.dial(url)
  }

  override async send(
    key: AttemptKey,
    request: RefreshRequest,
    received: (exchange: Exchange) => void = () => {},
  ): Promise<SendResult> {
    if (this.#sending !== null) return { type: "unsent", cause: "courier_busy" }
    this.#sending = key
    this.#isWithdrawn = false
    let answer: Exchange | null = null
    let answeredKey: AttemptKey | null = null
    const keep = (exchange: Exchange, attempt?: number): void => {
      if (attempt !== undefined) answeredKey = { ...key, attempt }
      received((answer = exchange))
    }
    try {
      const worker = await this.#ready()
      if (this.#isWithdrawn) return { type: "unsent", cause: "not_claimed" }
      if (worker === null) return await super.send(key, request, keep)
      const { clock } = this.#options
      const order = { key, request, atMs: clock.uptimeMs(), atWallMs: clock.wallMs() }
      const refreshWorkerAnswer = await worker.send(order, keep)
      if (refreshWorkerAnswer !== null) this.#failedUntilMs = null
      if (refreshWorkerAnswer?.type !== "answered") {
        this.#newestProcess = null
        if (refreshWorkerAnswer !== null) this.#retire(worker)
      }
      if (refreshWorkerAnswer?.type === "unsent")
        return { type: "unsent", cause: refreshWorkerAnswer.cause }
      if (refreshWorkerAnswer === null) {
        // Without a quorum, the log can't take the response, so this may be its only copy.
        if (answer !== null && answeredKey !== null)
          this.recordForWorker(answeredKey, request, answer)
        return await this.#lost(key, worker)
      }
      return answer === null ? this.#found(key) : { type: "answered", exchange: answer }
    } catch {
      // The journal failed. When it can be read again, its row will show whether a byte was sent.
      return { type: "in-doubt", cause: "journal_failed" }
    } finally {
      this.#sending = null
    }
  }

  override judge(key: AttemptKey, proposal: string): AttemptVerdict {
    // The refresh worker takes the lock a moment after the order. Until then, the lock alone would
    // not show that a request is in progress.
    return this.#sending === null ? super.judge(key, proposal) : { type: "busy" }
  }

  override sends(token: TokenKey): number | null {
    return this.#sending === null ? super.sends(token) : null
  }

  override fence(key: AttemptKey): void {
    this.#isWithdrawn = true
    this.#newestProcess?.withdraw()
    super.fence(key)
  }

  override abortReplaced(current: TokenKey): void {
    if (this.#sending === null || !isObsolete(this.#sending, current, this.#isWithdrawn)) return
    this.#newestProcess?.abortRequests()
    super.abortReplaced(current)
  }

  override close(): void {
    // The process may have been killed since it was armed.
    if (this.#watched !== null && this.#retiredProcess === null) this.#start()
    this.#isClosed = true
    this.#newestProcess?.leave()
    this.#retiredProcess?.leave()
    super.close()
  }

  #watchdogWith(marker: string): Watchdog {
    let isArmed = existsSync(marker)
    const { limits } = this.#options
    return {
      limits,
      get isArmed() {
        return isArmed
      },
      starting: () => (this.#start()?.isReady === false ? this.#ready().then(() => {}) : null),
      arm: () => {
        if (limits === undefined ? this.#watched !== null : isArmed) return
        isArmed = true
        // The file needs no sync, because no watchdog survives a power failure either. If the disk
        // fails, so does the journal.
        tryOrNull(() => writeFileSync(marker, "", { mode: 0o600 }))
        if (limits !== undefined) return
        this.#watched = marker
        this.#start()?.watch(marker)
      },
      disarm: () => {
        isArmed = false
        this.#watched = null
        removeDraft(marker)
        this.#retire(null)
      },
    }
  }

  #retire(worker: RefreshWorkerProcess | null): void {
    this.#retiredProcess?.abandon()
    // A process that watches nothing exits by itself.
    this.#retiredProcess = this.#watched === null ? null : worker
  }

  /** Returns the waiting process or a new one. Null if none can be started. */
  #start(program: readonly string[] | null = this.#program): RefreshWorkerProcess | null {
    if (this.#newestProcess?.isOver === true) this.#newestProcess = null
    const isDue = this.#options.clock.nowMs() >= (this.#failedUntilMs ?? -Infinity)
    const mayStart = isDue && !this.#isClosed
    if (this.#newestProcess === null && program !== null && mayStart) {
      const { files, identity, committer, handover } = this.#options
      const { encryptionKey } = identity
      const setup: RefreshWorkerSetup = {
        type: "warm",
        ...files,
        encryptionKey,
        idleMs: IDLE_MS,
        committer,
        ...(handover && { handover: handover() }),
      }
      this.#options.log?.debug?.("starting a refresh worker")
      try {
        this.#newestProcess = RefreshWorkerProcess.start(program, setup)
      } catch (error) {
        this.#failed(startErrorText(error))
      }
      if (this.#watched !== null) this.#newestProcess?.watch(this.#watched)
    }
    return this.#newestProcess
  }

  async #ready(): Promise<RefreshWorkerProcess | null> {
    // A waiting refresh worker may have exited at this very moment, and a starting one may have
    // been killed. So a second one may be started. If that fails too, an update may have deleted
    // the program's files.
    const fromText = workerTextArguments()
    const { clock } = this.#options
    let cause: string | null = null
    for (const program of [this.#program, this.#program, ...(fromText ? [fromText] : [])]) {
      const worker = this.#start(program)
      if (worker === null) return null
      const isReady = await withTimeoutOrNull(clock, READY_TIMEOUT_MS, worker.ready)
      if (isReady === true && !worker.isOver) {
        if (program !== this.#program) this.#fellBack(cause)
        return worker
      }
      // Another caller may already have started the next one.
      if (this.#newestProcess === worker) this.#newestProcess = null
      worker.abandon()
      // The process runs, but isn't a refresh worker.
      if (isReady === null) break
      cause ??= await withTimeoutOrNull(clock, ENDING_MS, worker.exited)
    }
    this.#failed(cause ?? `not ready after ${READY_TIMEOUT_MS / 1_000} s`)
    return null
  }

  /** The worker's text contains no committer. */
  #fellBack(cause: string | null): void {
    if (this.#options.committer.length === 0) return
    noteWorkerFallback()
    warnOnce(
      `The refresh worker's program failed to start (${cause ?? "not ready"}). Its fallback has no committer, so after a crash during a refresh, other devices wait until the application starts again. Check that the application's files still exist and aren't in an archive, and that a bundle's imports load without the application's environment variables.`,
      "QUORATE_PACKAGING",
    )
  }

  #failed(cause: string): void {
    this.#failedUntilMs = this.#options.clock.nowMs() + RETRY_START_AFTER_MS
    this.#options.log?.info("cannot start a refresh worker; sending from this process", { cause })
    // An application that depends on the fuse has accepted this with `requireWorker: false`.
    if (this.#isClosed || dependsOnFuse()) return
    warnOnce(
      `The refresh worker failed to start (${cause}), so a crash during a refresh can lose the login. Check that the application may start its own executable, and that this runs without the variables of its launcher.`,
      "QUORATE_PACKAGING",
      "worker start",
    )
  }

  #found(key: AttemptKey): SendResult {
    const { parent, lock: refreshLock, attempt } = key
    const keptAnswer = this.kept().find(
      ({ key: row }) =>
        row.parent === parent && row.lock === refreshLock && row.attempt === attempt,
    )
    if (keptAnswer === undefined) return { type: "in-doubt", cause: "record_unreadable" }
    return { type: "answered", exchange: keptAnswer.exchange }
  }

  /**
   * The refresh worker exited without a response. When its process is gone, and its lock with it,
   * the journal's row shows how far it came.
   */
  async #lost(key: AttemptKey, worker: RefreshWorkerProcess): Promise<SendResult> {
    const { clock, journal, lock, log } = this.#options
    log?.info("the refresh worker exited without a response")
    const ending = await withTimeoutOrNull(clock, ENDING_MS, worker.exited)
    if (ending === null || !lock.tryAcquire()) return { type: "in-doubt", cause: "courier_died" }
    try {
      const { type } = journal.read(key)
      if (type === "answered") return this.#found(key)
      if (type === "sending") return { type: "in-doubt", cause: "courier_died" }
      return { type: "unsent", cause: "courier_died" }
    } finally {
      lock.release()
    }
  }
}

function startErrorText(error: unknown): string {
  return errorCodeOrNull(error) ?? "the system started no process"
}

// One refresh worker process, seen from the primary process's end of the pipe. It does not
// interpret the responses.

/** The refresh worker's response to an order. Null if the process exited without one. */
export type RefreshWorkerAnswer = Exclude<FromRefreshWorker, { type: "ready" | "received" }> | null

export class RefreshWorkerProcess {
  /** False if the process exited before it was ready. */
  readonly ready: Promise<boolean>
  /** Says how the process has ended, or why it never ran. */
  readonly exited: Promise<string>
  readonly #child: ChildProcess
  readonly #pipe: Socket
  #resolveAnswer: (heard: RefreshWorkerAnswer) => void = () => {}
  #receive: (exchange: Exchange, attempt?: number) => void = () => {}
  #isReady = false
  #isOver = false

  /** @throws if the system starts no process. */
  static start(program: readonly string[], setup: RefreshWorkerSetup): RefreshWorkerProcess {
    const child = takePrestartedWorker() ?? startDetached(program, true)
    return new RefreshWorkerProcess(child, child.stdio[3] as Socket, setup)
  }

  private constructor(child: ChildProcess, pipe: Socket, setup: RefreshWorkerSetup) {
    this.#child = child
    this.#pipe = pipe
    this.exited = new Promise((resolve) => {
      child.once("exit", (code, signal) => resolve(signal ?? `exit code ${code}`))
      if (child.pid === undefined) child.once("error", (error) => resolve(startErrorText(error)))
    })
    let isReady: (is: boolean) => void = () => {}
    this.ready = new Promise((resolve) => (isReady = resolve))
    const over = (): void => {
      this.#isOver = true
      isReady(false)
      this.#resolveAnswer(null)
    }
    const reader = new PipeReader<FromRefreshWorker>()
    pipe.on("error", over).on("close", over)
    pipe.on("data", (chunk: Buffer) => {
      try {
        for (const message of reader.push(chunk)) {
          if (message.type === "ready") isReady((this.#isReady = true))
          else if (message.type === "received") this.#receive(message.exchange, message.attempt)
          else this.#resolveAnswer(message)
        }
      } catch {
        pipe.destroy()
      }
    })
    // Neither the process nor its pipe keeps the primary process alive. Callers that wait for a
    // token do.
    pipe.unref()
    this.#send(setup)
  }

  get isReady(): boolean {
    return this.#isReady
  }

  get isOver(): boolean {
    return this.#isOver
  }

  watch(marker: string): void {
    this.#send({ type: "watch", marker })
  }

  dial(url: string): void {
    this.#send({ type: "dial", url, proxy: proxyOf(url) })
  }

  /** @param received is called with the response before its record is on the disk. */
  send(
    order: WorkerSendJob,
    received: (exchange: Exchange, attempt?: number) => void = () => {},
  ): Promise<RefreshWorkerAnswer> {
    if (this.#isOver) return Promise.resolve(null)
    return new Promise((resolve) => {
      this.#resolveAnswer = resolve
      this.#receive = received
      this.#send({ type: "go", proxy: proxyOf(order.request.url), ...order })
    })
  }

  withdraw(): void {
    this.#send({ type: "withdrawn" })
  }

  abortRequests(): void {
    this.#send({ type: "abort" })
  }

  /**
   * Closes the pipe. A refresh worker without an order then exits, and one with an order carries it
   * out.
   */
  leave(): void {
    this.#pipe.end()
  }

  /** Kills a process that has no order. */
  abandon(): void {
    this.#pipe.destroy()
    this.#child.kill("SIGKILL")
  }

  #send(message: ToRefreshWorker): void {
    this.#pipe.write(encodePipeMessage(message))
  }
}
