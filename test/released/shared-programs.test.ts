// Devices accept the placeholders of each other's programs, also while some of them run an older
// release. A removed device can't make placeholders that the others accept.

import { expect, test } from "vitest"

import { type MemberRelease, TODAY } from "../../cluster/simulate/world/member-release.ts"
import type { PlaceholdersByDevice, SharedPrograms } from "../../src/core/ports/shared-programs.ts"
import { publicKeyFromMemberId } from "../../src/core/refresh/state/member-id.ts"
import { ClientFiles, placeholderFor, revokeClient } from "../../packages/gateway/src/clients.ts"
import { allPlaceholdersForSecret } from "../../src/io/machine/compat/shared-key-placeholders.ts"
import { placeholderId } from "../../src/io/machine/keys/placeholders.ts"
import { sharedPrograms } from "../../src/io/machine/keys/shared-programs.ts"
import { directory } from "../session/profiles.ts"
import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { releasedMembers } from "./released-member.ts"
import { isBefore } from "./releases.ts"

const released = await releasedMembers()

/** Returns today's program for a device whose gateway has these clients. */
function withClients(clients: string, heard: PlaceholdersByDevice[] = []): MemberRelease {
  return {
    ...TODAY,
    coordinator: (options) => {
      const own = sharedPrograms(clients, publicKeyFromMemberId(options.self))
      const programs: SharedPrograms = {
        known: () => own.known(),
        learn: (news) => (heard.push(news.programs), own.learn(news)),
      }
      return TODAY.coordinator({ ...options, programs })
    },
  }
}

/** Returns 0.4.0 for a device that has these keys, with which it makes placeholders. */
function withKeys(keys: readonly string[]): MemberRelease {
  const program = released.find(({ version }) => version === "0.4.0") ?? TODAY
  const programKeys = { known: () => keys, learn: () => {} }
  return {
    ...program,
    coordinator: (options) => program.coordinator({ ...options, programKeys } as never),
  }
}

const accepts = (clients: string, placeholder: string): boolean =>
  new ClientFiles(clients).clientWithSecret(placeholder) !== null

/** Starts a cluster of devices with these programs, and logs in. */
async function clusterOf(programs: readonly MemberRelease[]) {
  const next = [TODAY]
  const cluster = new Scenario({ programs: next })
  for (const [at, program] of programs.entries()) {
    next[0] = program
    cluster.member(at).start()
  }
  await cluster.until("there is a leader", () =>
    cluster.running.every((one) => one.status().leader !== null),
  )
  await cluster.login(0)
  await cluster.until("all have the login", () => cluster.all("1.1"))
  const refresh = async (at: number, head: string): Promise<void> => {
    cluster.demand(at, true)
    await cluster.until(`all have ${head}`, () => cluster.all(head))
  }
  return { cluster, refresh }
}

test.each(released.filter(({ version }) => isBefore(version, "0.5.0")))(
  "a device of $version leaves out the list of programs when it refreshes, and an updated device puts the list back",
  async (old) => {
    const [first, second] = [directory(), directory()]
    const heard: PlaceholdersByDevice[] = []
    const placeholder = placeholderFor(first, "adopted.rclone")
    const { refresh } = await clusterOf([withClients(first, heard), withClients(second), old])
    const list = heard.at(-1)
    expect(Object.values(list ?? {})).toHaveLength(1)

    await refresh(2, "1.2")
    expect([heard.at(-1), accepts(second, placeholder)]).toEqual([{}, true])
    await refresh(1, "1.3")

    expect([heard.at(-1), accepts(second, placeholder)]).toEqual([list, true])
  },
)

test("a revocation on another device travels through 0.5.0, whose list loses the program", async () => {
  const [first, second] = [directory(), directory()]
  const placeholder = placeholderFor(first, "adopted.rclone")
  const id = placeholderId(placeholder)
  const program = released.find(({ version }) => version === "0.5.0") ?? TODAY
  let heard: PlaceholdersByDevice = {}
  const programs: SharedPrograms = { known: () => heard, learn: (news) => (heard = news.programs) }
  const old: MemberRelease = {
    ...program,
    coordinator: (options) => program.coordinator({ ...options, programs }),
  }
  const { refresh } = await clusterOf([withClients(first), withClients(second), old])
  expect(Object.values(heard).flat()).toEqual([id])

  revokeClient(second, `program-${id}`)
  await refresh(1, "1.2")
  await refresh(2, "1.3")

  expect(Object.values(heard).flat()).toEqual([`!${id}`])
  expect([accepts(first, placeholder), accepts(second, placeholder)]).toEqual([false, false])
})

test("a removed device can't make a placeholder that the others accept, even if a device of 0.4.0 hands its key on", async () => {
  const clients = directory()
  const key = "k".repeat(43)
  const own = placeholderFor(clients, "adopted.rclone")
  const [, made = ""] = allPlaceholdersForSecret("any secret", [key])
  const old = withKeys([key])
  const { cluster, refresh } = await clusterOf([withClients(clients), old, old])
  await refresh(1, "1.2")
  expect(accepts(clients, made)).toBe(true)

  await cluster.finish(cluster.at(0).remove(cluster.member(2).id, false))
  cluster.member(2).crash()
  expect(accepts(clients, made)).toBe(false)
  await cluster.until("the copy of the removed device is useless", () => cluster.all("1.3"))
  await refresh(1, "1.4")

  expect([accepts(clients, made), accepts(clients, own)]).toEqual([false, true])
})
