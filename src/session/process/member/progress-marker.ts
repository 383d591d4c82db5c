/**
 * Notices a backup that was written over a store together with its note. Such a restore replaces
 * and adds files, but deletes none. So a marker beside the note has the store's progress in its
 * name, and is renamed with each write. The backup then adds its own marker to the newer one.
 */

import type { Rendezvous } from "../../../io/machine/local-addresses.ts"
import type { StoreProgress } from "../../../io/storage/restore-detection.ts"

export interface ProgressMarker {
  /**
   * What the markers said at the start. Empty if there was only one: it may say too much after a
   * power failure, or after a run of a release that doesn't rename it.
   */
  readonly found: readonly StoreProgress[]
  /** Leaves one marker, with this progress. */
  set(progress: StoreProgress): void
  remove(): void
}

/** @param text the marker's content, by which it is deleted together with the note. */
export function progressMarker(notes: Rendezvous, note: string, text: string): ProgressMarker {
  const prefix = `${note}@`
  let names = notes.names(prefix)
  let isWritten = false
  return {
    found: names.length > 1 ? names.map((name) => progressIn(name.slice(prefix.length))) : [],
    set({ index, term }) {
      const next = `${prefix}${term}.${index}`
      const [first, ...others] = names
      const isRenamed = first !== undefined && notes.rename(first, next)
      // The others go before a new one is made, so that a crash never leaves a further marker.
      for (const name of isRenamed ? others : names) if (name !== next) notes.remove(name)
      // Once in each run, because the store may have moved, and old files are deleted.
      if (!isRenamed || !isWritten) isWritten = notes.write(next, text)
      names = [next]
    },
    remove() {
      for (const name of names) notes.remove(name)
      names = []
    },
  }
}

/** Another name, such as that of a synchronisation's conflict copy, says nothing. */
function progressIn(suffix: string): StoreProgress {
  const [, term = 0, index = 0] = /^(\d+)\.(\d+)$/.exec(suffix) ?? []
  return { term: Number(term), index: Number(index), votedFor: null }
}
