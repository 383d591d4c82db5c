/**
 * Shares a login by a lock in SQLite. The process that gets the lock refreshes, and the others look
 * for a new token every few milliseconds.
 */

import { DatabaseSync } from "node:sqlite"
import { setTimeout as pause } from "node:timers/promises"

import { ClientWithoutCluster } from "../bare.ts"
import type { Rival, RivalPlace } from "./rival.ts"

const POLL_MS = 10

export class PolledLock implements Rival {
  readonly #database: DatabaseSync
  readonly #place: RivalPlace
  #token: string

  /** Creates the database. Must be called before any process opens it. */
  static create(file: string, refreshToken: string): void {
    const database = new DatabaseSync(file)
    database.exec("PRAGMA journal_mode = WAL; CREATE TABLE login (token TEXT)")
    database.prepare("INSERT INTO login VALUES (?)").run(refreshToken)
    database.close()
  }

  constructor(place: RivalPlace) {
    this.#place = place
    // When many processes open the database at once, the first one locks it for a moment, and the
    // others have to wait. Later no process waits for the lock.
    this.#database = new DatabaseSync(place.at, { timeout: 10_000 })
    this.#token = this.#read()
    this.#database.exec("PRAGMA busy_timeout = 0")
  }

  async refresh(): Promise<void> {
    const refused = this.#token
    while ((this.#token = this.#read()) === refused) {
      if (this.#lock()) await this.#refreshLocked(refused)
      else await pause(POLL_MS)
    }
  }

  #read(): string {
    return String(this.#database.prepare("SELECT token FROM login").get()?.["token"])
  }

  #lock(): boolean {
    try {
      this.#database.exec("BEGIN IMMEDIATE")
      return true
    } catch {
      return false
    }
  }

  async #refreshLocked(refused: string): Promise<void> {
    // Another process may have refreshed just before this one got the lock.
    if (this.#read() === refused) {
      const bare = new ClientWithoutCluster(this.#place.tokenUrl, this.#place.clientId, refused)
      await bare.refresh()
      this.#database.prepare("UPDATE login SET token = ?").run(bare.refreshToken)
    }
    this.#database.exec("COMMIT")
  }
}
