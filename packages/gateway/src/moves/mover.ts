/**
 * The only code that moves a login between a program's file and the cluster. A login has exactly
 * one owner at any time: the program with its file, the cluster, or the record of the move. Each
 * move is recorded before it begins (`records.ts`), so an interrupted move is finished or taken
 * back later: by the next command, when a gateway starts, or when a program asks the gateway for a
 * token.
 *
 * From the file into the cluster (`takeLogin`):
 *
 * 1. `changing-file`: the file gets a placeholder. If the move is interrupted before that, the
 *    program still owns the login, and the record is dropped.
 * 2. `held`: the record owns the login until the log has it. The log only takes it as the direct
 *    successor of the login that it had when the move began. So a second try has no effect.
 * 3. `proving`: the cluster owns the login. It refreshes once. If the server accepts the login, the
 *    record is dropped.
 * 4. `returning`: the server rejected that very first request, so the refresh token is unused, or
 *    had ended before. The log gives the login up, and then the file gets its old text back. If
 *    anything is in doubt, the login stays at step 3, with the cluster.
 *
 * From the cluster into the file (`giveLogin`):
 *
 * 1. The cluster refreshes once, so that the program gets a fresh login. If that fails, the cluster
 *    keeps it.
 * 2. `held`: the primary process writes the record and logs out, in one call. Until the log
 *    has the logout, the cluster owns the login. After that, the record owns it.
 * 3. `changing-file`: the file gets the login, and the record is dropped. If the move is
 *    interrupted before the file has the login, the login goes back into the cluster, since the
 *    program may be asking the gateway at this moment.
 */

import { existsSync, mkdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import {
  errorCodeOrNull,
  type ErrorCode,
  isQuorateError,
  QuorateError,
  retryableError,
} from "#base/errors"
import type { JsonObject } from "#oauth/json"
import { changeFile, draftOf, isTorn } from "#files/change-file"
import { encodeFile, type TextEncoding } from "#files/text-encoding"
import { removeDraft } from "#files/remove"
import { machineLock } from "#system/lock"
import { MOVING_LOGIN_FILE } from "#profile"
import { dropRefusedLogin, exportLogin, type ExportTarget, importLogin } from "#plugin/handover"
import type { ServerTokens, Session } from "#api/types"
import { type Edit, restored } from "../program-file.ts"
import { textAt } from "./documents.ts"
import { readProgramFile } from "./files.ts"
import { type Move, MoveRecords, recordName } from "./records.ts"

const LOCK = `${MOVING_LOGIN_FILE}.lock`
/**
 * How long to wait for the server's response to the first refresh of a login that came from a file,
 * in ms. After that, the next refresh shows whether the server accepts the login.
 */
const PROOF_MS = 20_000
/**
 * How often to ask the primary process to give the login up. Right after a refresh it may refuse,
 * because it is still storing the new token.
 */
const BUSY = { tries: 50, pauseMs: 100 }
/** After these errors it is certain that the cluster keeps the login. */
const STAYS: ReadonlySet<ErrorCode> = new Set(["DECLINED", "HOST_BUSY"])

/** A planned change of the program's file. */
export interface FileChange {
  readonly before: string
  readonly after: string
  readonly encoding: TextEncoding
  readonly edits: readonly Edit[]
  /**
   * The refresh token that was in the file, with the values beside it. Null if this login doesn't
   * move.
   */
  readonly tokens: JsonObject | null
}

export class Mover {
  readonly #records: MoveRecords
  readonly #session: Session

  private constructor(records: MoveRecords, session: Session) {
    this.#records = records
    this.#session = session
  }

  /** Runs `work` as {@link whileNoneMoves} does. */
  static run<T>(
    clients: string,
    session: Session,
    work: (mover: Mover) => Promise<T>,
    waitMs?: number,
  ): Promise<T> {
    const run = async (): Promise<T> => work(new Mover(await MoveRecords.open(clients), session))
    return whileNoneMoves(clients, run, waitMs)
  }

  /**
   * Finishes earlier moves or takes them back.
   *
   * @param shown a placeholder that a program has just sent, or the text of a program's file. It
   *   proves that this program has the placeholder.
   * @returns why some moves have to wait. Empty if all are done.
   */
  async settle(shown: string | null = null): Promise<readonly QuorateError[]> {
    const waiting: QuorateError[] = []
    for (const [name, move] of this.#records.all()) {
      try {
        await this.#finish(name, move, shown)
      } catch (error) {
        if (!isQuorateError(error)) throw error
        waiting.push(error)
      }
    }
    return waiting
  }

  /**
   * Gives a program a placeholder, and its login to the cluster, if `plan` says so.
   *
   * @param epoch the cluster's epoch when the user agreed.
   * @param plan works the change out from the file as it is now. Called again if the program has
   *   written its file in the meantime.
   * @returns false if the server could not be asked yet whether it accepts the login.
   * @throws QuorateError `LOGIN_REQUIRED` if the server rejects the login. The file then has it
   *   back.
   */
  async takeLogin(target: ExportTarget, epoch: number, plan: () => FileChange): Promise<boolean> {
    const name = recordName(target.file)
    const change = await this.#changeFile(name, { ...target, epoch }, plan)
    if (change.tokens === null) {
      this.#records.write(name, null)
      return true
    }
    const { edits, tokens } = change
    const held: Move = { ...target, epoch, edits, step: "held", tokens }
    this.#records.write(name, held)
    await this.#toCluster(name, held)
    return this.#prove(name, held)
  }

  /**
   * Gives the cluster's login to a program that has a placeholder.
   *
   * @param plan as for {@link takeLogin}, with the login's tokens.
   * @throws QuorateError as `Session.getToken` and `exportLogin` do. The cluster then keeps
   *   the login.
   */
  async giveLogin(target: ExportTarget, plan: (tokens: JsonObject) => FileChange): Promise<void> {
    if (!hasPlaceholder(target)) throw tryLater(`${target.file} now contains a different login`)
    await this.#session.getToken({ mode: "force", timeoutMs: PROOF_MS })
    try {
      await this.#leaveCluster(target)
      const [found] = this.#records.all().filter(([, move]) => move.standIn === target.standIn)
      if (found === undefined) throw tryLater("the login is no longer valid")
      const [name, { epoch, tokens }] = found
      if (tokens === null) throw tryLater("the login is no longer valid")
      await this.#changeFile(name, { ...target, epoch }, () => ({
        ...plan(tokens),
        edits: [],
        tokens,
      }))
      this.#records.write(name, null)
    } finally {
      // If there was no error, this finds nothing to do.
      await this.settle()
    }
  }

  async #leaveCluster(target: ExportTarget): Promise<void> {
    for (let tries = 1; ; tries += 1) {
      try {
        return await exportLogin(this.#session, target)
      } catch (error) {
        const isBusy = isQuorateError(error) && error.code === "HOLDS_TURN"
        if (!isBusy || tries === BUSY.tries) throw error
        await sleep(BUSY.pauseMs)
      }
    }
  }

  /** Changes the file. The record is written first, and is still there afterwards. */
  async #changeFile(
    name: string,
    target: ExportTarget & Pick<Move, "epoch">,
    plan: () => FileChange,
  ): Promise<FileChange> {
    for (;;) {
      const change = plan()
      const { after, before, edits, encoding, tokens } = change
      const texts = [latin1(before, encoding), latin1(after, encoding)] as const
      this.#records.write(name, { ...target, edits, step: "changing-file", texts, tokens })
      try {
        if (changeFile(target.file, before, after, encoding)) return change
      } catch (error) {
        await this.settle()
        const message = `${target.file} cannot be changed (${errorCodeOrNull(error) ?? "unknown"})`
        throw new QuorateError("USAGE", "usage", message, { cause: error })
      }
    }
  }

  async #finish(name: string, move: Move, shown: string | null): Promise<void> {
    switch (move.step) {
      case "changing-file": {
        removeDraft(draftOf(move.file))
        restoreTornFile(move)
        // A running program may still show the placeholder that it read before a `release`. Even
        // then the login in the file belongs to the program.
        const isOurs =
          !hasOwnLogin(move) && (shown?.includes(move.standIn) === true || hasPlaceholder(move))
        const { texts: _, ...rest } = move
        const next = isOurs && move.tokens !== null ? ({ ...rest, step: "held" } as const) : null
        this.#records.write(name, next)
        return next === null ? undefined : this.#finish(nameAfter(name, move), next, shown)
      }
      case "held":
        return this.#toCluster(name, move)
      case "proving":
        return this.#checkProof(name, move)
      case "returning":
        return this.#toFile(name, move)
      default:
        return move.step satisfies never
    }
  }

  async #toCluster(name: string, move: Move): Promise<void> {
    const { edits, epoch, tokens } = move
    const status = this.#session.status()
    // A member that has just started may not know yet that the cluster has this login.
    const isUnclear =
      status.stage === "connecting" || status.waitLength === "brief" || status.leader === null
    if (status.epoch <= epoch && isUnclear)
      throw tryLater("the cluster has no quorum, so it can't import the login")
    // Only log in if the log's epoch is still the same. If the epoch is older, the log never gave
    // the login up. If it is newer, the log has this login, or the user has logged in since.
    if (status.epoch === epoch)
      await importLogin(this.#session, tokens as unknown as ServerTokens, epoch)
    // A login that the cluster had before needs no proof.
    this.#records.write(name, edits.length === 0 ? null : { ...move, step: "proving" })
  }

  async #prove(name: string, move: Move): Promise<boolean> {
    try {
      await this.#session.getToken({ mode: "force", timeoutMs: PROOF_MS })
    } catch (error) {
      const isBack = await this.#toFile(name, { ...move, step: "returning" }).then(
        () => true,
        () => false,
      )
      if (!isBack) return false
      throw loginRefused(move.file, error)
    }
    this.#records.write(name, null)
    return true
  }

  async #checkProof(name: string, move: Move): Promise<void> {
    const { epoch, generation, stage } = this.#session.status()
    if (epoch > move.epoch + 1 || generation > 1) return this.#records.write(name, null)
    if (stage === "relogin" && epoch === move.epoch + 1)
      await this.#toFile(name, { ...move, step: "returning" })
  }

  /**
   * @throws QuorateError `DECLINED` if the server may have accepted the login. The cluster then
   *   keeps it.
   */
  async #toFile(name: string, move: Move): Promise<void> {
    this.#records.write(name, move)
    const { epoch, generation } = this.#session.status()
    if (epoch <= move.epoch + 1) {
      try {
        await dropRefusedLogin(this.#session)
      } catch (error) {
        // After other errors the log may still give the login up, and then the file has to get it.
        const stays = isQuorateError(error) && STAYS.has(error.code)
        if (stays) this.#records.write(name, { ...move, step: "proving" })
        throw error
      }
    }
    // The user may have logged in since, and the program then uses that login.
    if (epoch > move.epoch + 1 && generation > 0) return this.#records.write(name, null)
    return this.#restore(name, move)
  }

  /** Takes the changes in the program's file back, if it still has the placeholder. */
  #restore(name: string, move: Move): void {
    restoreTornFile(move)
    while (existsSync(move.file)) {
      const { encoding, text } = readProgramFile(move.file)
      if (!text.includes(move.standIn)) break
      const after = restored(text, move.edits)
      const texts = [latin1(text, encoding), latin1(after, encoding)] as const
      this.#records.write(name, { ...move, texts })
      if (changeFile(move.file, text, after, encoding)) break
    }
    this.#records.write(name, null)
  }
}

/**
 * Runs `work` while no other process moves a login of this profile.
 *
 * @param clients the folder with the gateway's clients.
 * @param waitMs how long another process may take to finish its move.
 * @throws QuorateError `NO_QUORUM` (retryable) if another process is still moving a login.
 */
export async function whileNoneMoves<T>(
  clients: string,
  work: () => Promise<T> | T,
  waitMs = 0,
): Promise<T> {
  mkdirSync(clients, { recursive: true, mode: 0o700 })
  const lock = machineLock(join(clients, LOCK))
  const untilMs = performance.now() + waitMs
  try {
    while (!lock.tryAcquire()) {
      if (performance.now() >= untilMs) throw tryLater("another command is moving a login")
      await sleep(BUSY.pauseMs)
    }
    return await work()
  } finally {
    lock.close()
  }
}

/** A clear-text record gets another name when it is written again. */
const nameAfter = (name: string, move: Move): string =>
  name === MOVING_LOGIN_FILE ? recordName(move.file) : name

const latin1 = (text: string, encoding: TextEncoding): string =>
  encodeFile({ text, encoding }).toString("latin1")

/**
 * Puts the old text back into a file that was being written in place when the process was killed.
 */
function restoreTornFile({ file, texts }: Move): void {
  if (texts === undefined || !existsSync(file)) return
  const now = readFileSync(file, "latin1")
  if (isTorn(now, ...texts)) changeFile(file, now, texts[0], "latin1")
}

/** True if the file has a login at this place, and that login belongs to the program. */
function hasOwnLogin({ at, edits, file, standIn, tokens }: Move): boolean {
  const text = existsSync(file) ? textAt(readProgramFile(file).text, at) : undefined
  if (text === undefined || text === standIn) return false
  // After a `release` the program may have refreshed its login already.
  return edits.length === 0 || text === tokens?.["refresh_token"]
}

/**
 * @throws QuorateError if the file or the place in it is gone, because then it is unclear who has
 *   the login.
 */
function hasPlaceholder({ at, file, standIn }: ExportTarget): boolean {
  const text = existsSync(file) ? readProgramFile(file).text : ""
  if (text.includes(standIn)) return true
  if (textAt(text, at) !== undefined) return false
  throw retryableError(
    "NO_QUORUM",
    `${file} has no login at ${at} any more`,
    "restore the file, or run `quorate login`, which discards the login that it contained",
  )
}

function loginRefused(file: string, cause: unknown): QuorateError {
  const why = cause instanceof Error ? cause.message : "it gave no reason"
  const message = `the server rejected the login in ${file}: ${why}`
  return new QuorateError("LOGIN_REQUIRED", "login", message, {
    cause,
    hint: "the file is as it was. Log in with the program again, then repeat this command",
    problem: "import_rejected",
  })
}

function tryLater(why: string): QuorateError {
  return retryableError("NO_QUORUM", why, "try again in a moment")
}
