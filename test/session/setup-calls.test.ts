// @module-tag long

// What users do to the setup calls of a window: they click twice, cancel, and mistype.

import { execFileSync } from "node:child_process"
import { once } from "node:events"
import { type AddressInfo, createServer } from "node:net"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { describeError, type Session, stageTexts } from "../../src/index.ts"
import { startBucket } from "../helpers/bucket.ts"
import { directory, loggedIn, open, server } from "./profiles.ts"

const listen = ["127.0.0.1:0"]
const witnessKeys = { accessKeyId: "key", secretAccessKey: "secret" }
const twice = <T>(call: () => Promise<T>): Promise<T[]> => Promise.all([call(), call()])

function repository(): string {
  const path = directory()
  execFileSync("git", ["init", "--quiet", "--bare", path])
  return path
}

function untilStorageWorks(session: Session): Promise<void> {
  return vi.waitFor(() => expect(session.status().storageWitness).toBe("ok"))
}

async function addDevice(inviter: Session, name: string): Promise<Session> {
  const { ticket } = await inviter.invite()
  return open({ profile: directory(), name, ticket, cluster: { listen } })
}

test("a storage passes its check if two processes set it up while the member checks it", async () => {
  const witnessStorage = repository()
  const { profile, session } = await loggedIn(await server(), { cluster: { witnessStorage } })
  const client = await open({ profile })

  const calls = [session, session, client].map((one) => one.setWitnessStorage(witnessStorage))

  await expect(Promise.all(calls)).resolves.toHaveLength(3)
  await untilStorageWorks(session)
})

test("repeating a finished setup doesn't restart the member", async () => {
  const lines: string[] = []
  const { session } = await loggedIn(await server(), { log: (line) => void lines.push(line) })
  const url = repository()
  await session.setWitnessStorage(url)
  await untilStorageWorks(session)

  await session.setWitnessStorage(url)
  await session.getToken({ mode: "force" })

  expect(lines.filter((line) => line.includes("became the primary process"))).toHaveLength(2)
})

test("a cancelled setup ends at once, and doesn't delay the corrected one", async () => {
  const silent = createServer((socket) => void socket.on("error", () => {})).listen(0, "127.0.0.1")
  await once(silent, "listening")
  onTestFinished(() => void silent.close())
  const url = `s3://bucket/key?endpoint=http://127.0.0.1:${(silent.address() as AddressInfo).port}`
  const { session } = await loggedIn(await server(), { cluster: { witnessKeys } })
  const cancel = new AbortController()
  silent.once("connection", () => cancel.abort())

  const [cancelled, replaced] = [{ signal: cancel.signal }, {}].map((options) =>
    session.setWitnessStorage(url, options).catch((error: unknown) => error),
  )
  expect(await cancelled).toBe(cancel.signal.reason)
  await session.setWitnessStorage(repository())

  expect(describeError(await replaced).silent).toBe(true)
  await untilStorageWorks(session)
})

test("a signal withdraws an invitation", async () => {
  const { session } = await loggedIn(await server(), { cluster: { listen } })
  const [early, late] = [new AbortController(), new AbortController()]

  const opening = session.invite({ code: true, signal: early.signal })
  early.abort()
  await expect(opening).rejects.toBe(early.signal.reason)
  const invitation = await session.invite({ signal: late.signal })
  late.abort()

  expect(await invitation.completed()).toEqual({ type: "withdrawn" })
  const joining = open({ profile: directory(), ticket: invitation.ticket })
  await expect(joining).rejects.toMatchObject({ code: "BAD_TICKET" })
})

test("both clicks succeed when inviting, hardening, removing, leaving and logging out", async () => {
  const as = await server()
  const { session: desk } = await loggedIn(as, { name: "desk", cluster: { listen } })
  const [, second] = await twice(() => desk.invite({ code: true }))
  const laptop = await open({ profile: directory(), ticket: second?.code ?? "" })
  const tablet = await addDevice(desk, "tablet")
  await tablet.getToken()
  const id = desk.status().members.find(({ name }) => name === "tablet")?.id ?? ""

  await twice(() => desk.harden())
  await twice(() => desk.removeMember(id))
  await vi.waitFor(() => expect(laptop.status().generation).toBe(2))
  await twice(() => laptop.leave())
  const logouts = await twice(() => desk.logout({ revoke: true }))

  expect(logouts).toEqual([{ revoked: true }, { revoked: true }])
  expect(as.counters().tokensSentTwice).toBe(0)
})

test("a failed setup is described by its cause, in each language and in an IPC client", async () => {
  const { profile } = await loggedIn(await server())
  const client = await open({ profile })
  const failure = (url: string) => client.setWitnessStorage(url).catch((error: unknown) => error)
  vi.stubEnv("AWS_ACCESS_KEY_ID", "")
  onTestFinished(() => void vi.unstubAllEnvs())

  const typo = await failure(join(directory(), "typo.git"))
  const errors = [typo, await failure((await startBucket()).url), await failure("my repository")]

  expect(errors.map((error) => describeError(error).detail)).toEqual([
    expect.stringContaining("the repository or bucket doesn't exist"),
    expect.stringContaining("there are no credentials for the bucket"),
    "that isn't the address of a git repository or a bucket",
  ])
  expect(describeError(typo, stageTexts("zh-CN")).detail).not.toMatch(/[a-z]/)
})

test("three devices vote when the last invitation has completed", { tags: "full" }, async () => {
  const { session } = await loggedIn(await server(), { cluster: { listen } })
  await addDevice(session, "laptop")
  const invitation = await session.invite()
  await open({
    profile: directory(),
    name: "studio",
    ticket: invitation.ticket,
    cluster: { listen },
  })

  await invitation.completed()

  expect(session.status().members.map(({ role }) => role)).toEqual(["voter", "voter", "voter"])
})
