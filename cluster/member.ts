/**
 * A program that runs one member, as in an application that embeds quorate. It opens a session,
 * obeys its parent process, and ends with it.
 */

import { createHash } from "node:crypto"

import { fetchFor } from "../packages/adapters/src/fetch.ts"
import { isQuorateError, joinCluster, openSession } from "../src/index.ts"
import type { ClusterStatus, Session, Token } from "../src/index.ts"
import { visit } from "../test/process/cli/person.ts"
import {
  type Answers,
  type Command,
  type Event,
  type HeldLogins,
  machineMs,
  type Opening,
  type Request,
  type MemberReport,
} from "./harness/protocol.ts"
import { watchHeldLogins } from "./held-logins.ts"
import { ownClient } from "./own-client.ts"
import { ownGateway } from "./own-gateway.ts"
import { raftActivity, raftPosition } from "./raft-activity.ts"
import { detourConnections } from "./port-redirect.ts"
import { setWallClock } from "./wall-clock.ts"

let session: Session | null = null
/** The token that this application uses. A server may reject it. */
let held: Token | null = null
let told = ""
let heldLogins: ((status: ClusterStatus) => HeldLogins) | null = null

function tell(event: Event): void {
  // The channel may close before the message is sent. Then the parent has ended, and this process
  // ends too.
  if (process.connected) process.send?.(event, undefined, undefined, () => undefined)
}

function seenOf(status: ClusterStatus): MemberReport {
  const nameOf = (id: string | null): string | null =>
    status.members.find((member) => member.id === id)?.name ?? null
  const peers = status.members.filter((member) => member.connected && !member.self)
  return {
    id: status.members.find(({ self }) => self)?.id ?? null,
    stage: status.stage,
    cause: status.cause,
    role: status.role,
    ...(heldLogins !== null && { raft: raftPosition(), logins: heldLogins(status) }),
    quorum: status.quorum,
    voters: status.members.filter(({ role }) => role === "voter").map(({ name }) => name),
    standby: status.standby,
    fallbackRefreshes: status.fallbackRefreshes,
    epoch: status.epoch,
    generation: status.generation,
    expiresAtMs: status.expiresAt,
    nextAttemptAtMs: status.nextAttemptAt,
    isSafe: status.irreplaceable?.length === 0,
    hasHybridKeys: status.hardened === true && status.withoutHybridKey === undefined,
    leader: nameOf(status.leader),
    holder: nameOf(status.holder),
    courier: status.courier,
    peers: peers.map(({ name }) => name).toSorted(),
  }
}

function look(open: Session): void {
  const seen = seenOf(open.status())
  const text = JSON.stringify(seen)
  if (text === told) return
  told = text
  tell({ type: "seen", seen, at: machineMs() })
}

/** Returns a hash that identifies the token but can't be used in its place. */
function hashOf({ accessToken }: Token): string {
  return createHash("sha256").update(accessToken).digest("hex")
}

async function sessionOf(opening: Opening): Promise<Session> {
  const { device, profile, provider, store, ticket } = opening
  if (store === undefined) {
    const { name, listen } = device ?? {}
    const cluster = listen === undefined ? {} : { listen: [listen] }
    if (ticket !== undefined) await joinCluster({ profile, ticket, name, ...cluster, key: "file" })
    return openSession({ profile, provider, name, cluster, key: "file", waitForMember: true })
  }
  if (store.gateway !== null) {
    return openSession({ cluster: await ownGateway(store.gateway, store.url, profile) })
  }
  const { client, type, url } = store
  const cluster = { [type]: client === undefined ? url : ownClient(client), spool: profile }
  return openSession({ cluster, key: "env:QUORATE_KEY", provider })
}

async function open(command: Opening): Promise<null> {
  const { detours = {}, watchMs } = command
  detourConnections(detours)
  if (command.reportsInternals === true) heldLogins = watchHeldLogins()
  const opened = await sessionOf(command)
  session = opened
  opened.subscribe((event) => {
    if (event.type === "token" && event.token !== null) {
      const { epoch, generation, source } = event.token
      const at = machineMs()
      tell({
        type: "token",
        epoch,
        generation,
        hash: hashOf(event.token),
        here: source === "refresh",
        at,
      })
    }
    if (watchMs !== null) look(opened)
  })
  if (watchMs !== null) {
    look(opened)
    setInterval(() => look(opened), watchMs)
  }
  return null
}

async function get(
  from: Session,
  command: Extract<Command, { type: "get" }>,
): Promise<Answers["get"]> {
  const { mode, timeoutMs } = command
  const askedAt = machineMs()
  const refused = mode === "refused" && held !== null ? { rejected: held.accessToken } : {}
  const token = await from.getToken({
    timeoutMs,
    ...(mode === "force" ? { mode: "force" } : refused),
  })
  held = token
  const { epoch, generation, source } = token
  return { epoch, generation, hash: hashOf(token), source, askedAt, doneAt: machineMs() }
}

async function perform(command: Command): Promise<Answers[keyof Answers]> {
  if (command.type === "open") return open(command)
  if (command.type === "clock") {
    setWallClock(command.offMs)
    return null
  }
  if (session === null) throw new Error("not open yet")
  switch (command.type) {
    case "login": {
      const { generation } = await session.login(command.tokens, command.issuedAtMs)
      return { generation }
    }
    case "standby-login":
      await session.login({ standby: true, way: "browser", openBrowser: (url) => void visit(url) })
      return null
    case "get":
      return get(session, command)
    case "fetch": {
      const response = await fetchFor(session, command.url)(command.url)
      await response.body?.cancel()
      return { status: response.status }
    }
    case "leader":
      return { leader: seenOf(session.status()).leader }
    case "invite": {
      const { ticket } = await session.invite()
      return { ticket }
    }
    case "raft":
      return raftActivity()
    case "suspend":
      await session.suspend()
      return null
    case "resume":
      session.resume()
      return null
    case "close":
      await session.close()
      return null
    default:
      return command satisfies never
  }
}

process.on("message", (request: Request) => {
  const { id, command } = request
  perform(command).then(
    (value) => {
      tell({ type: "answer", id, value })
      if (command.type === "close") process.disconnect?.()
    },
    (error: unknown) => {
      const code = isQuorateError(error) ? error.code : "INTERNAL"
      tell({ type: "refusal", id, code, message: String(error) })
    },
  )
})
// Ctrl-C in a terminal reaches all processes of the group. The parent process ends this one, so
// ignore it here.
process.on("SIGINT", () => undefined)
process.on("disconnect", () => process.exit(0))
