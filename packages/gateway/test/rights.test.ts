// Who has which secret, as the tables of the manual say it.

import { createHash } from "node:crypto"
import { readFileSync } from "node:fs"

import { expect, test } from "vitest"

import { memberClock, virtualScheduler } from "../../../cluster/simulate/world/clock.ts"
import { memoryStorage } from "../../../cluster/simulate/world/storage.ts"
import { CLUSTER } from "../../../cluster/simulate/world/world.ts"
import type { ClusterState } from "../../../src/core/refresh/types.ts"
import { ClientFiles, placeholderFor, readOrCreateClientSecret } from "../src/clients.ts"
import { identityFrom } from "../../../src/io/crypto/identity.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import { encodeState } from "../../../src/io/wire/entries.ts"
import { StateMachine } from "../../../src/member/state/state-machine.ts"
import { ServerClock } from "../../../src/member/time/server-clock.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"
import { directory } from "../../../test/session/profiles.ts"

/** Returns the rows of the page's table whose first row begins with these names. */
function table(page: string, names: readonly string[]): readonly (readonly string[])[] {
  const lines = readFileSync(page, "utf8").split("\n")
  const start = lines.indexOf(`| ${names.join(" | ")} | Valid until |`)
  expect(start).toBeGreaterThan(0)
  const rows = lines.slice(start + 2, lines.indexOf("", start))
  return rows.map((row) => row.split("|").map((cell) => cell.trim())).map((row) => row.slice(1, -2))
}

const yes = (has: boolean): string => (has ? "yes" : "no")

test("each device can open what the manual says, also if it has kept its old keys and gets the newest log", async () => {
  const cluster = await Scenario.loggedIn({ members: 2 })
  const settings = { ...cluster.settings(), clientAuthentication: "client_secret_basic" } as const
  await cluster.finish(cluster.at(0).configure(settings, "secret"))
  const [reader, witness] = [
    await cluster.admit(0, "owner-only"),
    await cluster.admit(0, "witness"),
  ]
  await cluster.runFor(5_000)
  const before = cluster.state(0)
  await cluster.finish(cluster.at(0).remove(cluster.member(1).id, true))
  await cluster.until("the login was refreshed", () => cluster.status(0).generation === 2)
  const after = cluster.state(0)
  const opened = async (at: number): Promise<readonly string[]> => {
    const state = await machine(cluster.member(at).id, at, [before, after])
    const { pair } = state.state
    const opens = (read: () => unknown): string => {
      try {
        return yes(read() !== null)
      } catch {
        return "no"
      }
    }
    return [
      opens(() => state.secrets.accessBox(pair!)),
      opens(() => state.secrets.refreshToken(pair!)),
      opens(() => state.secrets.clientSecret()),
    ]
  }
  const devices = await Promise.all([0, reader, witness, 1].map(opened))

  const rows = table("docs/concepts/security.md", [
    "Secret",
    "Full member",
    "Read-only member",
    "Witness",
    "Removed member",
  ])
  expect(rows.map(([, ...cells]) => cells)).toEqual(
    [0, 1, 2].map((row) => devices.map((cells) => cells[row])),
  )
})

/** Returns what a device makes of these states of the log, one after the other. */
async function machine(
  self: string,
  at: number,
  states: readonly ClusterState[],
): Promise<StateMachine> {
  const identity = identityFrom(createHash("sha512").update(`member ${at}`).digest())
  // A hardened cluster wraps its keys with this one.
  await identity.hybridKey()
  const server = new ServerClock(memberClock(virtualScheduler()), memoryStorage())
  const made = new StateMachine({ self, crypto: nodeCrypto, identity, server }, CLUSTER, [])
  for (const state of states) made.restore(encodeState(state))
  return made
}

test("each secret of the gateway opens what the manual says", () => {
  const clients = directory()
  const files = new ClientFiles(clients)
  const secrets = [
    readOrCreateClientSecret(clients, "default"),
    files.keyFor("default", "dashboard") ?? "",
    files.keyFor("default", "owner") ?? "",
    placeholderFor(clients, "adopted.rclone"),
  ]

  const rights = secrets.map((secret) => new ClientFiles(clients).clientWithSecret(secret)?.rights)

  const rows = table("packages/gateway/docs/gateway.md", [
    "Secret",
    "Gets tokens",
    "Reads the status",
    "Logs in on the dashboard",
    "Uses the token endpoint",
  ])
  expect(rows.map(([, ...cells]) => cells)).toEqual(
    rights.map((has) =>
      (["use", "look", "act", "refresh"] as const).map((right) =>
        yes(has?.includes(right) === true),
      ),
    ),
  )
})
