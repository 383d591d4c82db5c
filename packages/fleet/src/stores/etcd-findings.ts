/** Checks what the state of etcd means for a login. */

import type { StoreFinding } from "./fleet-store.ts"
import { findingsOf, type Verdict } from "./finding.ts"

interface EtcdState {
  /** True if etcd answered a request without a user and without a certificate. */
  readonly isOpen: boolean
  /** How many members there are. Null if etcd doesn't tell this user. */
  readonly members: number | null
  /** Null if etcd doesn't tell this user. */
  readonly status: {
    /** The number of writes so far. */
    readonly revision: number
    readonly bytes: number
  } | null
  /** True if etcd still has its first write. */
  readonly isWhole: boolean
}

/**
 * Old writes are usually removed every few minutes or hours. Only a store that is never compacted
 * keeps this many.
 */
const WRITES_MAX = 10_000

export function etcdFindings(state: EtcdState): readonly StoreFinding[] {
  return findingsOf({
    access: access(state),
    replicas: replication(state),
    compaction: compaction(state),
    ...(state.status === null && { restore: STATUS_WITHHELD }),
  })
}

const STATUS_WITHHELD: Verdict = [
  "only root may read the status of etcd, so a restored backup " +
    "can go unnoticed and cause the loss of a login",
  "update etcd. Versions 3.5.28 to 3.5.31 and early 3.6 are affected",
]

function access({ isOpen }: EtcdState): Verdict {
  if (!isOpen) return ["etcd lets only its users read and write"]
  const hint = "turn on authentication or client certificates"
  return ["anyone who can connect to etcd can delete every login", hint]
}

function replication({ members }: EtcdState): Verdict {
  if (members === null) return ["every write is on a majority of the members"]
  if (members > 1) return [`every write is on a majority of the ${members} members`]
  return [
    "there is only one member, so you lose every login if you lose its disk",
    "run three members",
  ]
}

function compaction({ isWhole, status }: EtcdState): Verdict {
  if (!isWhole) return ["old writes are removed"]
  if (status === null) return ["old writes are kept"]
  const { bytes, revision } = status
  if (revision < WRITES_MAX) return ["there is nothing to remove yet"]
  const hint = "start etcd with --auto-compaction-retention=1h"
  const size = `${Math.round(bytes / 1_048_576)} MiB`
  return [
    `etcd never compacts its history, and will eventually be full: ${revision} so far, ${size}`,
    hint,
  ]
}
