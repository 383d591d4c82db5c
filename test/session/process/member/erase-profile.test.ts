// @module-tag long

// After its own `leave()`, a device has nothing that opens a refresh token.

import { execFileSync } from "node:child_process"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test, vi } from "vitest"

import type { Session, SessionOptions } from "../../../../src/index.ts"
import { profileDirectory } from "../../../../src/io/machine/profile.ts"
import { sqliteJournal } from "../../../../src/io/storage/sqlite-journal.ts"
import { sqliteStorage, sqliteView } from "../../../../src/io/storage/sqlite.ts"
import { savedLog } from "../../../../src/session/profile/state/inspect.ts"
import { directory, loggedIn, open, server } from "../../profiles.ts"

const cluster = { listen: ["127.0.0.1:0"] }
const soon = (check: () => void): Promise<void> => vi.waitFor(check, { timeout: 20_000 })
const ownId = (session: Session) => session.status().members.find(({ self }) => self)?.id ?? ""
const viewOf = (profile: string) => sqliteView(profileDirectory(profile).stateDb)
const identityOf = (profile: string) => Buffer.from(viewOf(profile).readBlob("identity") ?? [])

async function paired(more: SessionOptions["cluster"] = {}) {
  const onCommit = vi.fn<() => void>()
  const as = await server({ onCommit })
  const options = { cluster: { ...cluster, ...more } }
  const desk = await loggedIn(as, { name: "desk", ...options })
  const { ticket } = await desk.session.invite()
  const profile = directory()
  const session = await open({ profile, name: "laptop", ticket, ...options })
  await session.getToken({ mode: "force" })
  return { as, desk, laptop: { profile, session }, onCommit }
}

/** The member's private keys and the token keys that they open, as the files have them. */
function keysOf({ profile, session }: { profile: string; session: Session }): Buffer[] {
  const { entries, state } = savedLog(profileDirectory(profile))
  const sets = entries.flatMap((entry) => (entry?.type === "keys" ? [entry.keys] : []))
  const wraps = [...(state?.keys ?? []), ...sets].flatMap((set) => set.wraps)
  const own = wraps.filter(({ member }) => member === ownId(session))
  expect(own).not.toEqual([])
  return [identityOf(profile), ...own.map(({ refresh }) => Buffer.from(refresh ?? []))]
}

/** Another process reads, because closing a file here would release SQLite's locks. */
function filesWith(profile: string, secrets: readonly Buffer[]): string[] {
  const copy = directory()
  const program =
    "fs.cpSync(...process.argv.slice(1), { recursive: true, filter: (path) => !fs.statSync(path).isSocket() })"
  execFileSync(process.execPath, ["-e", program, profile, copy])
  const files = readdirSync(copy, { recursive: true, withFileTypes: true }).filter((one) =>
    one.isFile(),
  )
  return files
    .filter(({ name, parentPath }) => {
      const bytes = readFileSync(join(parentPath, name))
      return secrets.some((secret) => bytes.includes(secret.subarray(0, 48)))
    })
    .map(({ name }) => name)
}

function responsesIn(profile: string): number {
  const journal = sqliteJournal(profileDirectory(profile).courierDb)
  try {
    return journal.answered().length
  } finally {
    journal.close()
  }
}

test.each(["desk", "laptop"] as const)(
  "no file of the %s has its keys after it has left",
  async (name) => {
    const { as, ...devices } = await paired()
    const { profile, session } = devices[name]
    const other = devices[name === "desk" ? "laptop" : "desk"].session
    await session.getToken({ mode: "force" })
    const keys = await vi.waitFor(() => keysOf(devices[name]))
    expect(filesWith(profile, keys)).not.toEqual([])

    await session.leave()

    expect([filesWith(profile, keys), responsesIn(profile)]).toEqual([[], 0])
    await session.close()
    const later = await open({ profile })
    expect(later.status()).toMatchObject({ stage: "relogin", cause: "removed" })
    expect(later.status().restoredFrom).toBeUndefined()
    await other.getToken({ mode: "force" })
    expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
  },
)

test("the storage witness's URL is deleted too", async () => {
  const witnessStorage = join(directory(), "witness.git")
  execFileSync("git", ["init", "--quiet", "--bare", witnessStorage])
  const { laptop } = await paired({ witnessStorage })
  await soon(() => expect(laptop.session.status().storageWitness).toBe("ok"))
  await soon(() => expect(viewOf(laptop.profile).readBlob("witness-url")).not.toBeNull())

  await laptop.session.leave()
  await laptop.session.close()

  expect(viewOf(laptop.profile).readBlob("witness-url")).toBeNull()
})

test("a leave that fails erases nothing", async () => {
  const { desk, laptop } = await paired()
  await laptop.session.close()
  const identity = identityOf(desk.profile)

  await expect(desk.session.leave()).rejects.toMatchObject({ code: "LAST_VOTER" })

  expect(identityOf(desk.profile)).toEqual(identity)
  await desk.session.getToken({ mode: "force" })
})

test("a removed device keeps its keys until it leaves, also if a crash interrupts that", async () => {
  const { desk, laptop } = await paired()
  const { profile, session } = laptop
  const identity = identityOf(profile)
  await desk.session.removeMember(ownId(session))
  await soon(() => expect(session.status().cause).toBe("removed"))
  await session.close()
  await (await open({ profile })).close()
  expect(identityOf(profile)).toEqual(identity)

  const storage = sqliteStorage(profileDirectory(profile).stateDb)
  storage.writeBlob("left", Uint8Array.of(1))
  storage.close()
  await open({ profile })

  await soon(() => expect(filesWith(profile, [identity])).toEqual([]))
})

test("a device that is removed during its refresh still hands the only valid pair in", async () => {
  const { as, desk, laptop, onCommit } = await paired()
  const { profile, session } = laptop
  await desk.session.getToken({ mode: "force" })
  const [identity, { generation }] = [identityOf(profile), await desk.session.getToken()]
  await soon(() => expect(session.status().generation).toBe(generation))
  onCommit.mockClear()
  as.knobs.delayAfterCommitMs = Infinity
  session.getToken({ mode: "force" }).catch(() => {})
  await soon(() => expect(onCommit).toHaveBeenCalled())
  await desk.session.removeMember(ownId(session), { holderIsGone: true })
  await soon(() => expect(session.status().cause).toBe("removed"))

  await session.leave()
  as.knobs.delayAfterCommitMs = 0

  await soon(() => expect(desk.session.status().generation).toBeGreaterThan(generation))
  await session.leave()
  expect([identityOf(profile), responsesIn(profile)]).toEqual([identity, 1])
})

test.each([
  ["removes itself", false],
  ["hears of its removal only while it leaves", true],
])("beside a newer login, a device that %s keeps a pending revocation: %s", async (_, keeps) => {
  const { as, desk, laptop } = await paired()
  const { profile } = laptop
  const [id, identity] = [ownId(laptop.session), identityOf(profile)]
  await as.setOffline(true)
  await laptop.session.logout({ revoke: true })
  await as.setOffline(false)
  const { accessToken } = await desk.session.login(await as.mint())
  await soon(() => expect(laptop.session.peekToken()).toMatchObject({ accessToken }))
  await laptop.session.close()
  if (keeps) await desk.session.removeMember(id)
  const session = await open({ profile, cluster })

  await session.leave()

  expect(identityOf(profile).equals(identity)).toBe(keeps)
})

test("a removed device keeps the token that it still has to revoke", async () => {
  const { as, desk, laptop } = await paired()
  const { profile, session } = laptop
  const identity = identityOf(profile)
  await as.setOffline(true)
  await session.logout({ revoke: true })
  await desk.session.removeMember(ownId(session))
  await soon(() => expect(session.status().cause).toBe("removed"))

  await session.leave()

  expect(identityOf(profile)).toEqual(identity)
})
