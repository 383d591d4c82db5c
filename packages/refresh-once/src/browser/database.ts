/** The records of an origin, in IndexedDB, and their Web Locks. */

const DATABASE = "refresh-once"
const RECORDS = "records"
const WRITTEN_AT = "writtenAt"
/** A duplicated tab may sleep for days before it refreshes with its old token. */
const KEEP_MS = 14 * 86_400_000

interface Row {
  readonly value: string
  readonly writtenAt: number
}

export async function readRecord(key: string): Promise<string | null> {
  const row = (await transact("readonly", (records) => records.get(key))) as Row | undefined
  return row?.value ?? null
}

export async function writeRecord(key: string, value: string): Promise<void> {
  await transact("readwrite", (records) =>
    records.put({ value, writtenAt: Date.now() } satisfies Row, key),
  )
}

/**
 * Does the work under the record's lock, if the record still has the value `seen`. A lock is never
 * stolen, because its holder may have sent the token.
 */
export function ifUnchanged<T>(
  key: string,
  seen: string | null,
  work: () => Promise<T>,
): Promise<T | null> {
  return navigator.locks.request(`refresh-once ${key}`, async () =>
    (await readRecord(key)) === seen ? work() : null,
  )
}

/** @param now epoch ms */
export async function deleteExpired(now: number): Promise<void> {
  await transact("readwrite", (records) => {
    const expired = records.index(WRITTEN_AT).getAllKeys(IDBKeyRange.upperBound(now - KEEP_MS))
    expired.onsuccess = () => expired.result.forEach((old) => records.delete(old))
    return expired
  })
}

/**
 * Resolves when the transaction has committed. No connection stays open, because it would block the
 * deletion of the database and keep the page out of the back/forward cache.
 */
function transact(
  mode: IDBTransactionMode,
  work: (records: IDBObjectStore) => IDBRequest,
): Promise<unknown> {
  return new Promise<IDBDatabase>((resolve, reject) => {
    const open = indexedDB.open(DATABASE)
    open.onupgradeneeded = () =>
      open.result.createObjectStore(RECORDS).createIndex(WRITTEN_AT, WRITTEN_AT)
    open.onsuccess = () => resolve(open.result)
    open.onerror = () => reject(open.error)
  }).then((database) =>
    new Promise((resolve, reject) => {
      const transaction = database.transaction(RECORDS, mode, { durability: "strict" })
      const request = work(transaction.objectStore(RECORDS))
      transaction.oncomplete = () => resolve(request.result)
      transaction.onabort = () => reject(transaction.error)
    }).finally(() => database.close()),
  )
}
