// The profile's socket: what an IPC client is told, what it may ask for, and what remains of the
// socket when its primary process ends.

import { once } from "node:events"
import { existsSync, mkdirSync, statSync, writeFileSync } from "node:fs"
import { createConnection } from "node:net"
import { dirname, join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { QuorateError } from "../../../../src/core/base/errors.ts"
import { connectToPrimary, type IpcLink } from "../../../../src/io/machine/ipc/client-socket.ts"
import type { PrimaryView } from "../../../../src/io/machine/ipc/ipc-protocol.ts"
import {
  isSocketNew,
  SOCKET_BYTES_MAX,
  socketFileIdentity,
  socketName,
} from "../../../../src/io/machine/ipc/socket-file.ts"
import type { AttemptEvent } from "../../../../src/core/ports/coordinator.ts"
import { testDirectory } from "../../storage/directory.ts"
import { FakeMember } from "../fake-member.ts"
import { linkTo, EMPTY_ANSWER, serveAt, serveMember, TOKEN } from "../ipc-helpers.ts"
import { isPosix, pretend } from "../../../helpers/portable.ts"
import { createServer } from "../../../helpers/tcp.ts"

test.runIf(isPosix)(
  "the primary process's socket is closed to other users, and replaces one that a dead primary process left",
  async () => {
    const path = join(testDirectory(), "socket")
    writeFileSync(path, "left behind")

    const server = await serveAt(path, new FakeMember())
    onTestFinished(() => server.close())

    expect(statSync(path).mode & 0o777).toBe(0o600)
    expect(statSync(path).isSocket()).toBe(true)
  },
)

test.runIf(isPosix)(
  "a primary process that opens its socket does not change the umask of the application",
  async () => {
    const umask = vi.spyOn(process, "umask")
    onTestFinished(() => umask.mockRestore())

    const { path } = await serveMember()

    expect(umask).not.toHaveBeenCalled()
    expect(statSync(path).mode & 0o777).toBe(0o600)
  },
)

test("a primary process that closes removes its socket and disconnects its IPC clients", async () => {
  const { path, server } = await serveMember()
  const link = await linkTo(path)
  const ended = new Promise<void>((closed) => {
    link.attach({ view: () => {}, event: () => {}, successor: () => {}, closed })
  })

  await server.close()

  await ended
  expect(statSync(path, { throwIfNoEntry: false })).toBe(undefined)
  expect(await connectToPrimary(path, 500)).toEqual({ type: "absent" })
})

test.runIf(isPosix)(
  "an IPC client that connects while the primary process starts is welcomed afterwards",
  async () => {
    const path = join(testDirectory(), "socket")
    let start = (): void => {}
    const ready = new Promise<void>((resolve) => (start = resolve))
    const serving = serveAt(path, new FakeMember(), ready)
    await vi.waitFor(() => expect(statSync(path).isSocket()).toBe(true))

    const early = await connectToPrimary(path, 50)
    const contact = connectToPrimary(path, 2_000)
    start()
    const server = await serving
    onTestFinished(() => server.close())

    expect(early.type).toBe("silent")
    const met = await contact
    expect(met.type).toBe("link")
    if (met.type === "link") met.link.close()
  },
)

test.runIf(isPosix)("a primary process that fails to start removes its socket", async () => {
  const path = join(testDirectory(), "socket")

  await expect(
    serveAt(path, new FakeMember(), Promise.reject(new Error("no start"))),
  ).rejects.toThrow("no start")

  expect(statSync(path, { throwIfNoEntry: false })).toBe(undefined)
})

test.runIf(isPosix)(
  "a new primary process's socket can be distinguished from the previous one's",
  async () => {
    const { path, server } = await serveMember()
    const mark = socketFileIdentity(path)
    expect(isSocketNew(path, mark)).toBe(false)

    await server.close()
    expect(isSocketNew(path, mark)).toBe(false)
    const next = await serveAt(path, new FakeMember())
    onTestFinished(() => next.close())

    expect(isSocketNew(path, mark)).toBe(true)
  },
)

test("an IPC client gets the member's state with the welcome, and each change once", async () => {
  const { path, member } = await serveMember()
  const link = await linkTo(path)
  const views: PrimaryView[] = []
  link.attach({
    view: (view) => views.push(view),
    event: () => {},
    successor: () => {},
    closed: () => {},
  })
  expect(link.view.token).toBe(null)

  // A commit causes several events at once.
  member.current = TOKEN
  member.tell({ type: "token", token: TOKEN })
  member.tell({ type: "status", status: member.status() })

  await vi.waitFor(() => expect(views).toHaveLength(1))
  expect(views[0]).toEqual({ token: TOKEN, status: member.status(), provider: null })
})

test("an IPC client is told about the member's refreshes and connections as they happen", async () => {
  const { path, member } = await serveMember()
  const link = await linkTo(path)
  const heard: unknown[] = []
  link.attach({
    view: () => {},
    event: (event) => heard.push(event),
    successor: () => {},
    closed: () => {},
  })
  const attempt: AttemptEvent = {
    type: "attempt",
    outcome: "retry-later",
    cause: "http_429",
    epoch: 1,
    generation: 4,
    durationMs: 12.5,
    waitedMs: null,
  }
  const gone = { type: "member", id: "m.2", connected: false } as const

  member.tell(attempt)
  member.tell(gone)

  await vi.waitFor(() => expect(heard).toEqual([attempt, gone]))
})

// If all IPC clients woke up at once to read that a refresh has begun, they would slow the refresh
// down.
test("changes of the state are collected for a moment before they are sent to IPC clients, except a new token", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] })
  onTestFinished(() => void vi.useRealTimers())
  const { path, member } = await serveMember()
  const link = await linkTo(path)
  const heard: string[] = []
  link.attach({
    view: ({ token }) => heard.push(token === null ? "no token" : "a token"),
    event: ({ type }) => heard.push(type),
    successor: () => {},
    closed: () => {},
  })
  // The primary process sends its response after everything that it has sent before. So once this
  // call returns, the IPC client has received all earlier events.
  const look = (): Promise<unknown> => link.call({ type: "look" }, 1_000)

  member.tell({ type: "member", id: "m.2", connected: false })
  await look()
  expect(heard.splice(0)).toEqual(["no token"])

  member.current = TOKEN
  member.tell({ type: "token", token: TOKEN })
  await look()
  expect(heard.splice(0)).toEqual(["a token", "member", "a token"])

  vi.advanceTimersByTime(100)
  await look()
  expect(heard).toEqual(["a token"])
})

test("an IPC client's demands reach the member, and its calls return the response or the error", async () => {
  const { path, member } = await serveMember()
  const link = await linkTo(path)
  const closed = vi.fn<() => void>()
  link.attach({ view: () => {}, event: () => {}, successor: () => {}, closed })
  link.note({ type: "demand", epoch: 1, generation: 4, force: true })
  link.note({ type: "used" })
  member.failure = new QuorateError("NO_QUORUM", "retryable", "nobody there", { hint: "wait" })

  const refused = link.call({ type: "logout" }, 1_000)

  await expect(refused).rejects.toMatchObject({
    code: "NO_QUORUM",
    kind: "retryable",
    hint: "wait",
  })
  expect(member.heard).toEqual(["demand 1.4 force", "used", "logout"])
  expect(closed).not.toHaveBeenCalled()
})

test("the two IPC clients that stay longest are the next primary processes, and another one follows when one leaves", async () => {
  const { path } = await serveMember()
  const told: string[] = []
  const links = new Map<string, IpcLink>()
  for (const name of ["a", "command", "b", "c", "d"]) {
    const link = await linkTo(path)
    const successor = (isHeir: boolean): void => void told.push(`${name} ${isHeir}`)
    link.attach({ view: () => {}, event: () => {}, successor, closed: () => {} })
    if (name !== "command") link.note({ type: "stays" })
    links.set(name, link)
    await link.call({ type: "look" }, 1_000)
  }
  expect(told).toEqual(["a true", "b true", "c false", "d false"])

  links.get("a")?.close()

  await vi.waitFor(() => expect(told.slice(4)).toEqual(["c true"]))
})

test("an unexpected error of the primary process reaches the IPC client without its text", async () => {
  const { path, member } = await serveMember()
  const link = await linkTo(path)
  member.failure = new TypeError("holds a secret")

  const error: unknown = await link.call({ type: "logout" }, 1_000).catch((told: unknown) => told)

  expect(error).toMatchObject({ code: "INTERNAL" })
  expect(String(error)).not.toContain("secret")
})

test("a response isn't lost if the client writes after the primary process has closed", async () => {
  const { member, path, server } = await serveMember()
  const link = await linkTo(path)
  const run = member.run.bind(member)
  // This runs after the response was sent, and before the client reads it.
  const closeAndAsk = (): void => {
    void server.close()
    link.call({ type: "look" }, 1_000).catch(() => {})
  }
  member.run = (...given) => (setImmediate(closeAndAsk), run(...given))

  await expect(link.call({ type: "logout" }, 60_000)).resolves.toBeDefined()
  await vi.waitFor(() => expect(link.ended).toBe(true))
})

test("an IPC client's request that times out does not end the connection", async () => {
  const { path, member } = await serveMember()
  const link = await linkTo(path)
  member.stuck = true

  const slow = link.call({ type: "logout" }, 50)
  // Only the request for the status shows whether the primary process responds.
  expect(link.waitingSinceMs).toBe(null)
  const look = link.call({ type: "look" }, 1_000)
  expect(link.waitingSinceMs).not.toBe(null)
  await Promise.all([look, slow.catch(() => {})])

  await expect(slow).rejects.toMatchObject({ code: "TIMEOUT", kind: "retryable" })
  expect(link.waitingSinceMs).toBe(null)
  expect(await link.call({ type: "look" }, 1_000)).toEqual(EMPTY_ANSWER)
})

test("on Windows a socket is a named pipe, and a file's path is rejected with the way to name one", () => {
  const at =
    (path: string): (() => string) =>
    () =>
      socketName(path).path

  pretend("win32")
  expect(at(String.raw`\\.\pipe\gateway`)()).toBe(String.raw`\\.\pipe\gateway`)
  for (const path of [String.raw`C:\gateway`, "gateway.sock", String.raw`\\.\pipe\ `.trim()]) {
    expect(at(path)).toThrow(/isn't a named pipe/)
  }
})

// unix(7): sun_path ends after 108 bytes on Linux, 104 on macOS, and a longer one is cut or
// rejected much later.
test.runIf(isPosix).each(process.platform === "linux" ? ["linux", "darwin"] : ["darwin"])(
  "a socket whose path is too long for one is reached by a shorter name on %s",
  async (system) => {
    pretend(system as NodeJS.Platform)
    const directory = join(testDirectory(), "x".repeat(100))
    mkdirSync(directory)
    const path = join(directory, "socket")
    const server = createServer().listen(socketName(path).path)
    await once(server, "listening")
    onTestFinished(() => void server.close())

    const name = socketName(path)
    const socket = createConnection(name.path)
    await once(socket, "connect")
    socket.destroy()
    name.release()

    expect(Buffer.byteLength(name.path)).toBeLessThanOrEqual(SOCKET_BYTES_MAX)
    expect(statSync(path).isSocket()).toBe(true)
    expect(existsSync(dirname(name.path))).toBe(false)
  },
)
