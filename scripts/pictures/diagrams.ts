/** The sequence diagrams of the README and the manual: a refresh, and a crash during one. */

import type { Sequence } from "./sequence.ts"

const SERVER = "authorization server"
const LEADER = "desktop (leader)"
const WORKER = "laptop's worker"

export const REFRESH: Sequence = {
  title: "One refresh: commit the lock, journal the intent, send the request, commit the result",
  actors: ["devbox (follower)", LEADER, "laptop (follower)", SERVER],
  steps: [
    { from: "laptop (follower)", to: LEADER, text: "propose: lock" },
    { from: LEADER, to: "devbox (follower)", text: "AppendEntries" },
    { all: "1. A quorum commits the refresh lock: only laptop may send this refresh token" },
    { at: "laptop (follower)", text: "2. journal the intent" },
    { from: "laptop (follower)", to: SERVER, text: "3. POST /token, once", strong: true },
    { from: SERVER, to: "laptop (follower)", text: "new token pair", strong: true },
    { from: "laptop (follower)", to: LEADER, text: "propose: result" },
    { from: LEADER, to: "devbox (follower)", text: "AppendEntries" },
    { all: "4. A quorum commits the result: every member serves the new access token" },
  ],
}

export const FAILOVER: Sequence = {
  title: "The lock holder is killed while its request is in flight",
  actors: ["devbox (follower)", LEADER, "laptop (follower)", WORKER, SERVER],
  steps: [
    { from: "laptop (follower)", to: WORKER, text: "refresh" },
    { from: WORKER, to: SERVER, text: "POST /token, once", strong: true },
    { at: "laptop (follower)", text: "kill -9", bad: true },
    { from: SERVER, to: WORKER, text: "new token pair", strong: true },
    { at: WORKER, text: "journal the response" },
    { all: "The lock doesn't expire: the others serve the cached token and send nothing" },
    { from: WORKER, to: "laptop (follower)", text: "start a member" },
    { from: "laptop (follower)", to: LEADER, text: "propose: result" },
    { from: LEADER, to: "devbox (follower)", text: "AppendEntries" },
    { all: "Every member serves the new access token, and nobody has to log in" },
  ],
}
