/**
 * Chooses the IPC clients that host the profile next. They are the two that have run longest. If
 * ten IPC clients were ready to take over, all ten would load the primary process's modules. When
 * the primary process dies they would compete for its lock, and meanwhile no request would be
 * served.
 *
 * This is only a hint, because the lock decides. If neither of the two takes it, another IPC client
 * does so a moment later.
 */

/**
 * How many IPC clients are ready to take over. There are two, because the first one may be stopped,
 * or may die together with the primary process.
 */
const SUCCESSORS = 2

export interface SuccessorQueue<IpcClient> {
  /**
   * Adds an IPC client that runs longer than one command. It is told at once whether it hosts next,
   * and again whenever that changes.
   */
  ipcClientStays(ipcClient: IpcClient): void
  ipcClientLeft(ipcClient: IpcClient): void
}

export function createSuccessorQueue<IpcClient>(
  tell: (ipcClient: IpcClient, isSuccessor: boolean) => void,
): SuccessorQueue<IpcClient> {
  // The IPC clients that run longer than one command, in the order in which they said so.
  const staying = new Set<IpcClient>()
  return {
    ipcClientStays(ipcClient) {
      if (staying.has(ipcClient)) return
      staying.add(ipcClient)
      tell(ipcClient, staying.size <= SUCCESSORS)
    },
    ipcClientLeft(ipcClient) {
      const wasSuccessor = [...staying].slice(0, SUCCESSORS).includes(ipcClient)
      staying.delete(ipcClient)
      const next = [...staying][SUCCESSORS - 1]
      if (wasSuccessor && next !== undefined) tell(next, true)
    },
  }
}
