// Host and IPC clients in one process: the second session of a profile is an IPC client of the
// first. The tests in test/process/session use real processes.

import { once } from "node:events"
import { chmodSync, existsSync, rmSync, statSync, writeFileSync } from "node:fs"
import { createConnection } from "node:net"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { expect, test, vi } from "vitest"

import type { SessionEvent } from "../../../../src/index.ts"
import { PROTOCOL } from "../../../../src/io/machine/ipc/ipc-protocol.ts"
import { connectToPrimary } from "../../../../src/io/machine/ipc/client-socket.ts"
import { openProfileDirectory } from "../../../../src/io/machine/profile.ts"
import { hostLock, openSession } from "../../../../src/session/process/open/open-profile.ts"
import { readCachedToken } from "../../../../src/session/profile/state/cached-token.ts"
import { encodeFrame } from "../../../../src/io/wire/frame.ts"
import { directory, loggedIn, login, open, server } from "../../profiles.ts"
import { isPosix } from "../../../helpers/portable.ts"
import { createServer } from "../../../helpers/tcp.ts"

test("a second session in the same process is an IPC client, and can do everything that the primary process can", async () => {
  const as = await server()
  const profile = directory()
  const primary = await open({ profile, provider: { issuer: as.issuer, clientId: as.clientId } })
  const ipcClient = await open({ profile, origins: [as.issuer] })

  await login(as, ipcClient)

  expect((await primary.getToken()).generation).toBe(1)
  const next = await ipcClient.getToken({ mode: "force" })
  expect(next).toMatchObject({ generation: 2, source: "refresh" })
  expect(primary.peekToken().accessToken).toBe(next.accessToken)
  expect((await ipcClient.fetch(as.userinfoEndpoint)).status).toBe(200)
  await ipcClient.logout()
  await expect(primary.getToken()).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
  await expect(ipcClient.getToken()).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
})

test("suspending and resuming an IPC client suspends and resumes the member of the profile", async () => {
  const as = await server()
  const { session: primary, profile } = await loggedIn(as)
  const ipcClient = await open({ profile })

  await ipcClient.suspend()
  const early = primary.getToken({ mode: "force", timeoutMs: 300 })
  await expect(early).rejects.toMatchObject({ code: "TIMEOUT" })
  expect(as.counters().posts).toBe(0)
  ipcClient.resume()

  expect((await primary.getToken({ mode: "force" })).generation).toBe(2)
})

// SQLite allows 512 bytes for a path.
test.runIf(isPosix)("a profile's path may be longer than the name of a socket", async () => {
  const as = await server()
  const deep = join(directory(), ...Array.from({ length: 4 }, () => "d".repeat(60)))
  const { session: primary, profile } = await loggedIn(as, { profile: deep })
  const ipcClient = await open({ profile })

  expect((await ipcClient.getToken({ mode: "force" })).generation).toBe(2)
  expect(statSync(join(profile, "socket")).mode & 0o777).toBe(0o600)
  await primary.close()
  expect((await ipcClient.getToken({ mode: "force" })).generation).toBe(3)
  await ipcClient.close()
  expect(existsSync(join(profile, "socket"))).toBe(false)
})

// This once took ten seconds longer than the time-out, and closing the session three more.
test.runIf(isPosix)(
  "a command does not wait for an unresponsive host longer than its time-out",
  async () => {
    const as = await server()
    const { session, profile } = await loggedIn(as)
    await session.close()
    const place = openProfileDirectory(profile)
    const lock = hostLock(place)
    const silent = createServer()
    silent.listen(place.socket)
    await once(silent, "listening")
    chmodSync(place.socket, 0o600)

    // The time for which a session without a time-out waits for the primary process's first
    // response.
    const patient = connectToPrimary(place.socket, 3_000).then(() => "patient")
    const work = async (): Promise<string> => {
      const brief = await openSession({ profile }, { isShortLived: true, patienceMs: 100 })
      const forced = brief.getToken({ mode: "force", timeoutMs: 100 })
      await expect(forced).rejects.toMatchObject({ code: "TIMEOUT" })
      expect(brief.peekToken().generation).toBe(1)
      await brief.close()
      return "brief"
    }

    expect(await Promise.race([work(), patient])).toBe("brief")
    silent.close()
    lock.close()
  },
)

test("nothing that a primary process sends to an IPC client contains a refresh token", async () => {
  const as = await server()
  const { session: primary, profile, refreshToken } = await loggedIn(as)
  const socket = createConnection({ path: openProfileDirectory(profile).socket })
  const chunks: Buffer[] = []
  socket.on("data", (chunk: Buffer) => chunks.push(chunk))
  socket.write(encodeFrame({ type: "hello", protocol: PROTOCOL, version: "1" }))
  socket.write(encodeFrame({ type: "request", id: 1, call: { type: "look" } }))

  const { accessToken } = await primary.getToken({ mode: "force" })

  const heard = (): string => Buffer.concat(chunks).toString("latin1")
  await vi.waitFor(() => expect(heard()).toContain(accessToken))
  socket.destroy()
  expect(heard()).not.toContain(refreshToken)
  expect(heard()).not.toMatch(/refreshToken|refresh_token/)
})

test("closing an IPC client does not end the primary process", async () => {
  const as = await server()
  const { session: primary, profile } = await loggedIn(as)
  const ipcClient = await open({ profile })

  await ipcClient.close()

  expect((await primary.getToken({ mode: "force" })).generation).toBe(2)
  await expect(ipcClient.getToken()).rejects.toMatchObject({ code: "CLOSED" })
})

test("an IPC client's listeners hear of each token once, even if the primary process changes", async () => {
  const as = await server()
  const { session: primary, profile } = await loggedIn(as)
  const ipcClient = await open({ profile })
  const events: SessionEvent[] = []
  ipcClient.subscribe((event) => events.push(event))

  await primary.getToken({ mode: "force" })
  await vi.waitFor(() => expect(ipcClient.peekToken().generation).toBe(2))
  await primary.close()
  await ipcClient.getToken({ mode: "force" })

  const generations = events.flatMap((event) =>
    event.type === "token" && event.token !== null ? [event.token.generation] : [],
  )
  expect(generations).toEqual([2, 3])
  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
})

test("an IPC client's status equals its primary process's, including the members", async () => {
  const as = await server()
  const { session: primary, profile } = await loggedIn(as)
  const ipcClient = await open({ profile })

  const [mine, theirs] = [ipcClient.status(), primary.status()]

  expect(mine).toMatchObject({ stage: "ready", quorum: true, leader: theirs.leader })
  expect(mine.members.map(({ id, self }) => [id, self])).toEqual(
    theirs.members.map(({ id, self }) => [id, self]),
  )
})

test("an IPC client that cannot become the primary process says why, and becomes the primary process as soon as it can", async () => {
  const as = await server()
  const { session: primary, profile } = await loggedIn(as)
  const ipcClient = await open({ profile })
  await primary.close()
  // The IPC client is now the primary process, since there is no other process that could have
  // refreshed.
  await ipcClient.getToken({ mode: "force" })
  const next = await open({ profile })
  const members = join(profile, "members.json")
  writeFileSync(members, "not a list of members")

  await ipcClient.close()

  await vi.waitFor(() => expect(next.status().cause).toBe("invalid_options"))
  expect((await next.getToken()).generation).toBe(2)
  rmSync(members)
  await vi.waitFor(() => expect(next.status()).toMatchObject({ stage: "ready", cause: null }))
})

test("a profile cannot be set up again while a session has it open, but can be afterwards", async () => {
  const as = await server()
  const { session, profile } = await loggedIn(as)
  const files = openProfileDirectory(profile)
  expect(() => hostLock(files)).toThrow(/is the primary process/)

  await session.close()

  expect(existsSync(files.socket)).toBe(false)
  hostLock(files).close()
})

test("a session can be closed after its store has failed, and the next process can become the primary process", async () => {
  const as = await server()
  const { session, profile } = await loggedIn(as)
  const files = openProfileDirectory(profile)
  const db = new DatabaseSync(files.stateDb)
  db.exec("ALTER TABLE blob RENAME TO gone")

  await session.close()

  db.exec("ALTER TABLE gone RENAME TO blob")
  db.close()
  expect(existsSync(files.socket)).toBe(false)
  expect((await (await open({ profile })).getToken()).generation).toBe(1)
})

test("the cached token can be read with and without a primary process, and reading it creates no file", async () => {
  const as = await server()
  const { session, profile } = await loggedIn(as)
  await vi.waitFor(async () => expect((await readCachedToken(profile))?.generation).toBe(1))
  await session.logout()
  await vi.waitFor(async () => expect(await readCachedToken(profile)).toBe(null))
  await session.close()
  expect(await readCachedToken(profile)).toBe(null)

  const nowhere = join(directory(), "nowhere")
  await expect(readCachedToken(nowhere)).rejects.toThrow(/there is no login here/)
  expect(existsSync(nowhere)).toBe(false)
})
