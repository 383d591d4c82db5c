/**
 * Collects what a server writes while it answers one refresh. The end of the old token, the new
 * tokens and the stored response become durable together, or not at all. If the server is killed in
 * between, it has either done nothing or can repeat its response.
 */

import { AsyncLocalStorage } from "node:async_hooks"

/** What `oidc-provider` stores about a token. */
export type Payload = Readonly<Record<string, unknown>> & {
  readonly grantId?: string | undefined
  /** Unix seconds. Set if the token was used. */
  readonly consumed?: unknown
}

/** An `oidc-provider` adapter, which stores one kind of record. */
export interface TokenAdapter {
  /** Stores a record, which expires after `expiresIn` seconds. */
  upsert(id: string, payload: Payload, expiresIn: number): Promise<void>
  /** Returns the record with this ID. */
  find(id: string): Promise<Payload | undefined | void>
  /** Returns the record of a device flow by its user code. */
  findByUserCode(userCode: string): Promise<Payload | undefined | void>
  /** Returns the record of a session by its `uid`. */
  findByUid(uid: string): Promise<Payload | undefined | void>
  /** Marks the record as used. */
  consume(id: string): Promise<void>
  /** Deletes the record. */
  destroy(id: string): Promise<void>
  /** Deletes all records of a grant. */
  revokeByGrantId(grantId: string): Promise<void>
}

export type Write =
  | {
      readonly type: "upsert"
      readonly model: string
      readonly id: string
      readonly payload: Payload
      /** In seconds. */
      readonly expiresIn: number
    }
  /** Makes the whole commit fail if the token was already consumed. */
  | { readonly type: "consume"; readonly model: string; readonly id: string }
  | { readonly type: "destroy"; readonly model: string; readonly id: string }
  | { readonly type: "revoke"; readonly model: string; readonly grantId: string }

/** The store for the server's records. */
export interface TokenRecords {
  /** Returns the adapter for one model of oidc-provider, such as `RefreshToken`. */
  adapter(model: string): TokenAdapter
  /**
   * Makes all writes durable, atomically and in order. Resolves to false if a token was already
   * consumed.
   */
  commit(writes: readonly Write[]): Promise<boolean>
}

interface RequestWrites {
  readonly writes: Write[]
  /** A used token that this request may use once more, because its response already exists. */
  readonly reopened: string | undefined
}

/**
 * Records of these kinds are written at once and stay, whatever happens to the request. For
 * instance, a proof counts as used even if its request fails.
 */
const AT_ONCE: ReadonlySet<string> = new Set(["ReplayDetection"])

export interface UnitOfWork {
  /** Runs `work`, and returns what it wanted to write. Nothing is written yet. */
  collect(work: () => Promise<unknown>, reopened?: string): Promise<Write[]>
  /** Pass this as the option `adapter` of `oidc-provider`. */
  adapter(model: string): TokenAdapter
}

export function unitOfWork(records: TokenRecords): UnitOfWork {
  const units = new AsyncLocalStorage<RequestWrites>()
  return {
    async collect(work, reopened) {
      const unit: RequestWrites = { writes: [], reopened }
      await units.run(unit, work)
      return unit.writes
    },
    adapter(model) {
      const plain = records.adapter(model)
      const write = async (entry: Write, alone: () => Promise<void>): Promise<void> => {
        const unit = units.getStore()
        if (unit === undefined || AT_ONCE.has(model)) await alone()
        else unit.writes.push(entry)
      }
      return {
        async find(id) {
          const found = await plain.find(id)
          if (!found || units.getStore()?.reopened !== id || model !== "RefreshToken") return found
          return { ...found, consumed: undefined }
        },
        findByUid: (uid) => plain.findByUid(uid),
        findByUserCode: (code) => plain.findByUserCode(code),
        upsert: (id, payload, expiresIn) =>
          write({ type: "upsert", model, id, payload, expiresIn }, () =>
            plain.upsert(id, payload, expiresIn),
          ),
        consume: (id) => write({ type: "consume", model, id }, () => plain.consume(id)),
        destroy: (id) => write({ type: "destroy", model, id }, () => plain.destroy(id)),
        revokeByGrantId: (grantId) =>
          write({ type: "revoke", model, grantId }, () => plain.revokeByGrantId(grantId)),
      }
    },
  }
}
