// Logins move between a program's file and the cluster, and the process is killed at each write, on
// three kinds of servers. Each time exactly one of the two has the login, and it works.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { beforeEach, expect, test, vi } from "vitest"

import type { AuthorizationServerOptions } from "../../../cluster/authorization-server/start.ts"
import { errorCodeOrNull, QuorateError } from "../../../src/core/base/errors.ts"
import { formatReplayPolicy } from "../../../src/core/oauth/policy.ts"
import { readProgramFile } from "../src/moves/files.ts"
import { type FileChange, Mover } from "../src/moves/mover.ts"
import { MoveRecords } from "../src/moves/records.ts"
import { edited, editsTo, remotesIn } from "../src/program-file.ts"
import type * as changing from "../../../src/io/files/change-file.ts"
import { dropRefusedLogin } from "../../../src/plugin/handover.ts"
import { directory, open, server } from "../../../test/session/profiles.ts"
import { SERVER_KINDS } from "./server-kinds.ts"

/** Kills the process at its nth write. After that, nothing has any effect. */
const kill = vi.hoisted(() => {
  const state = { at: Infinity, writes: 0 }
  /** Makes every method fail once the process is killed. */
  const mortal = <T extends object>(living: T): T =>
    new Proxy(living, {
      get: (target, name) => {
        const member = Reflect.get(target, name, target) as unknown
        if (typeof member !== "function") return member
        return (...args: unknown[]): unknown => {
          if (state.writes >= state.at) throw new Error("killed")
          return Reflect.apply(member, target, args)
        }
      },
    })
  const write =
    <A extends unknown[], R>(work: (...args: A) => R) =>
    (...args: A): R => {
      state.writes += 1
      if (state.writes > state.at) throw new Error("killed")
      const result = work(...args)
      // The process is killed right after the write, before it can do anything else.
      if (state.writes === state.at) throw new Error("killed")
      return result
    }
  return { mortal, state, write }
})

vi.mock("../../../src/io/files/change-file.ts", async (original) => {
  const real = await original<typeof changing>()
  return {
    ...real,
    changeFile: kill.write(real.changeFile),
    writeDurably: kill.write(real.writeDurably),
  }
})

const writeRecord = Reflect.get(MoveRecords.prototype, "write") as (
  ...args: Parameters<MoveRecords["write"]>
) => void
vi.spyOn(MoveRecords.prototype, "write").mockImplementation(function write(
  this: MoveRecords,
  ...[name, move]: Parameters<MoveRecords["write"]>
) {
  // Removing a record counts as a separate write. The other writes are counted below.
  const work = (): void => Reflect.apply(writeRecord, this, [name, move])
  return move === null ? kill.write(work)() : work()
})

beforeEach(() => Object.assign(kill.state, { at: Infinity, writes: 0 }))

const PLACEHOLDER = "quorate-refresh-placeholder"

async function moving(options: AuthorizationServerOptions) {
  const as = await server(options)
  const profile = directory()
  const session = await open({
    profile,
    provider: {
      issuer: as.issuer,
      clientId: as.clientId,
      replayPolicy: formatReplayPolicy(options.replayPolicy ?? { type: "strict" }),
    },
  })
  const clients = join(profile, "gateway")
  mkdirSync(clients)
  const file = join(directory(), "rclone.conf")
  const target = { file, at: "/files/token/refresh_token", standIn: PLACEHOLDER }
  const login = async (refreshToken?: string): Promise<void> => {
    const { refresh_token: minted } = await as.mint()
    const token = { access_token: "old", refresh_token: refreshToken ?? minted }
    writeFileSync(file, `# mine\n[files]\ntoken = ${JSON.stringify(token)}\n`)
  }
  return { as, clients, file, target, login, session }
}

type Lab = Awaited<ReturnType<typeof moving>>

/** Returns the refresh token in the file, which may be a placeholder. */
const tokenIn = (file: string): string =>
  remotesIn(readFileSync(file, "utf8"))[0]?.refreshToken ?? ""

function planned(file: string, to: string, moves: boolean): FileChange {
  const { encoding, text } = readProgramFile(file)
  const [login] = remotesIn(text)
  if (login === undefined) throw new Error("the file has no login")
  const edits = editsTo(text, { ...login, urlAt: null }, to, "").filter(({ at }) => at === login.at)
  const after = edited(text, edits) ?? ""
  return { after, before: text, edits, encoding, tokens: moves ? login.token : null }
}

const take = ({ clients, file, target, session }: Lab): Promise<boolean> =>
  Mover.run(clients, kill.mortal(session), (mover) =>
    mover.takeLogin(target, session.status().epoch, () => planned(file, PLACEHOLDER, true)),
  )

const give = ({ clients, file, target, session }: Lab): Promise<void> =>
  Mover.run(clients, kill.mortal(session), (mover) =>
    mover.giveLogin(target, ({ refresh_token: token }) => planned(file, String(token), false)),
  )

/**
 * Lets the gateway finish the move when the program asks for a token. The program read its file
 * before the move, so it still has the placeholder. Then exactly one place must have the login, and
 * it must work.
 */
async function owner({ as, clients, file, session }: Lab): Promise<"file" | "cluster"> {
  Object.assign(kill.state, { at: Infinity, writes: 0 })
  const settle = async (): Promise<void> => {
    expect(await Mover.run(clients, session, (mover) => mover.settle(PLACEHOLDER))).toEqual([])
  }
  await settle()
  const hasLogin = session.status().stage !== "relogin"
  expect(tokenIn(file) === PLACEHOLDER).toBe(hasLogin)
  if (hasLogin) await session.getToken({ mode: "force" })
  else expect(as.isAlive(tokenIn(file))).toBe(true)
  await settle()
  expect(readdirSync(clients).filter((name) => name.startsWith(".move."))).toEqual([])
  return hasLogin ? "cluster" : "file"
}

/** Runs `work` repeatedly until it finishes. Each time it is killed one write later. */
async function killedAtEachWrite(
  lab: Lab,
  prepare: () => Promise<unknown>,
  work: (lab: Lab) => Promise<unknown>,
): Promise<readonly string[]> {
  const owners: string[] = []
  for (let at = 1; ; at += 1) {
    await prepare()
    Object.assign(kill.state, { at, writes: 0 })
    const isKilled = await work(lab).then(
      () => false,
      () => true,
    )
    owners.push(await owner(lab))
    if (!isKilled) return owners
  }
}

test.each(SERVER_KINDS)(
  "a program's login that moves into the cluster always has one owner if the server %s",
  async (_, options) => {
    const lab = await moving(options)
    const prepare = async (): Promise<void> => {
      await lab.session.logout()
      await lab.login()
    }

    const owners = await killedAtEachWrite(lab, prepare, take)

    expect([owners[0], owners.at(-1)]).toEqual(["file", "cluster"])
    expect(lab.as.counters()).toMatchObject({ familiesRevoked: 0 })
  },
)

test.each(SERVER_KINDS)(
  "a login that goes back to its program always has one owner if the server %s",
  async (_, options) => {
    const lab = await moving(options)
    const prepare = async (): Promise<void> => {
      await lab.login(PLACEHOLDER)
      await lab.session.login({ tokens: { ...(await lab.as.mint()) } })
    }

    const owners = await killedAtEachWrite(lab, prepare, give)

    expect([owners[0], owners.at(-1)]).toEqual(["cluster", "file"])
    expect(lab.as.counters()).toMatchObject({ familiesRevoked: 0 })
  },
)

test("a login that the server rejects goes back to its program, wherever the command is killed", async () => {
  const lab = await moving({})
  const { as, clients, file, session } = lab
  const settle = (): Promise<unknown> => Mover.run(clients, session, (mover) => mover.settle())
  let code: unknown = null
  for (let at = 1; code === null; at += 1) {
    await lab.login()
    const text = readFileSync(file, "utf8")
    as.revokeFamily(tokenIn(file))
    Object.assign(kill.state, { at, writes: 0 })
    const error = await take(lab).catch((thrown: unknown) => thrown)
    code = errorCodeOrNull(error)
    Object.assign(kill.state, { at: Infinity, writes: 0 })
    await settle()
    await session.getToken({ mode: "force", timeoutMs: 5_000 }).catch(() => null)
    await settle()

    expect([at, readFileSync(file, "utf8")]).toEqual([at, text])
    expect(session.status()).toMatchObject({ stage: "relogin", generation: 0 })
  }
  expect(code).toBe("LOGIN_REQUIRED")
})

test("a login that the server rejects goes back to its program although the cluster's response is lost", async () => {
  const lab = await moving({})
  const { as, clients, file, session } = lab
  await lab.login()
  const text = readFileSync(file, "utf8")
  as.revokeFamily(tokenIn(file))
  const proxy = new Proxy(session, {
    get: (target, name) => {
      const value: unknown = Reflect.get(target, name, target)
      if (name !== "dropRefusedLogin")
        return typeof value === "function" ? value.bind(target) : value
      return async () => {
        await dropRefusedLogin(target)
        throw new QuorateError("TIMEOUT", "retryable", "the cluster did not answer in time")
      }
    },
  })

  expect(await take({ ...lab, session: proxy })).toBe(false)
  expect(readFileSync(file, "utf8")).toContain(PLACEHOLDER)
  await Mover.run(clients, session, (mover) => mover.settle())

  expect(readFileSync(file, "utf8")).toBe(text)
})

test("a login that its program has refreshed stays there, although another copy shows the placeholder", async () => {
  const lab = await moving({})
  const { clients, file, session } = lab
  for (let at = 1; ; at += 1) {
    await lab.login(PLACEHOLDER)
    await session.login({ tokens: { ...(await lab.as.mint()) } })
    Object.assign(kill.state, { at, writes: 0 })
    await give(lab).catch(() => {})
    Object.assign(kill.state, { at: Infinity, writes: 0 })
    if (tokenIn(file) !== PLACEHOLDER) break
    await Mover.run(clients, session, (mover) => mover.settle())
  }
  await lab.login("refreshed-since")

  await Mover.run(clients, session, (mover) => mover.settle(PLACEHOLDER))

  expect([tokenIn(file), session.status().stage]).toEqual(["refreshed-since", "relogin"])
})
