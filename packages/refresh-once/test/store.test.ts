// Failures of the store and of instances, on a simulated clock.

import { afterEach, beforeEach, expect, test, vi } from "vitest"

import * as edge from "../src/edge.ts"
import { nodeCipher } from "../src/encrypted/node-cipher.ts"
import { forget, refreshesSettled, refreshOnce } from "../src/index.ts"
import { sweeper } from "../src/store/sweeper.ts"
import { CONNECTIONS, type Store } from "../src/store/types.ts"
import type { RefreshOnceOptions, RefreshStore } from "../src/types.ts"

beforeEach(() => void vi.useFakeTimers())
afterEach(async () => {
  await vi.runAllTimersAsync()
  vi.useRealTimers()
})

const advance = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms)

interface Instance {
  /** A stalled instance gets nothing done, but the store sees its connection. */
  link: "up" | "down" | "stalled"
  readonly store: RefreshStore
  /** Resolves with the new refresh token, or with the error. */
  refresh(token?: string, signal?: AbortSignal): Promise<string>
}

interface Deployment {
  readonly sent: readonly string[]
  readonly instance: (options?: RefreshOnceOptions) => Instance
  readonly restartEmpty: () => void
}

/** Instances that share a store, and a strict server that rotates `r` to `r+`. */
function deployment(serverMs: number): Deployment {
  const records = new Map<string, { value: string; expiresAt: number }>()
  const get = (key: string): string | null => {
    const record = records.get(key)
    return record !== undefined && Date.now() < record.expiresAt ? record.value : null
  }
  const sent: string[] = []
  const server = async (_: string, init: RequestInit): Promise<Response> => {
    const token = new URLSearchParams(await new Response(init.body).text()).get("refresh_token")
    const isReused = sent.includes(token ?? "")
    sent.push(token ?? "")
    if (isReused) return Response.json({ error: "invalid_grant" }, { status: 400 })
    await new Promise((resolve) => setTimeout(resolve, serverMs))
    return Response.json({ access_token: `a${token}`, refresh_token: `${token}+`, expires_in: 900 })
  }
  const all: Instance[] = []
  const instance = (options?: RefreshOnceOptions): Instance => {
    const call = async <T>(apply: () => T): Promise<T> => {
      if (self.link !== "up") throw new Error("connection refused")
      return apply()
    }
    const store: Store = {
      [CONNECTIONS]: {
        own: () => call(() => String(all.indexOf(self))),
        isOpen: (name) => call(() => all[Number(name)]?.link !== "down"),
      },
      get: (key) => call(() => get(key)),
      compareAndSet: (key, expected, value, ttlMs) =>
        call(() => {
          if (get(key) !== expected) return false
          records.set(key, { value, expiresAt: Date.now() + ttlMs })
          return true
        }),
    }
    const send = refreshOnce(server, { store, ...options })
    const self: Instance = {
      link: "up",
      store,
      async refresh(token = "r", signal) {
        const body = new URLSearchParams({ grant_type: "refresh_token", refresh_token: token })
        try {
          const init = { method: "POST", body, signal: signal ?? null }
          const response = await send("https://auth.example/token", init)
          const { error, refresh_token } = (await response.json()) as Record<string, string>
          return refresh_token ?? error ?? ""
        } catch (error) {
          return String((error as Error).cause ?? error)
        }
      },
    }
    all.push(self)
    return self
  }
  return { sent, instance, restartEmpty: () => records.clear() }
}

/** Runs the clock until the promise has settled. */
async function settle<T>(promise: Promise<T>): Promise<T> {
  let isDone = false
  void promise.finally(() => (isDone = true))
  while (!isDone) await advance(10)
  return promise
}

test("an old token is served for 60 s, however often it is used, and then reaches the server", async () => {
  const { instance, sent } = deployment(0)
  await settle(instance().refresh())

  for (const ms of [20_000, 20_000, 19_000]) {
    await advance(ms)
    expect(await settle(instance().refresh())).toBe("r+")
  }
  await advance(1_000)

  expect(await settle(instance().refresh())).toBe("invalid_grant")
  expect(sent).toEqual(["r", "r"])
})

test("an instance whose clock is behind gets the stored response", async () => {
  const { instance, sent } = deployment(0)
  await settle(instance().refresh())

  vi.setSystemTime(Date.now() - 3_000)

  expect(await settle(instance().refresh())).toBe("r+")
  expect(sent).toEqual(["r"])
})

test("a slow server doesn't cost the holder its claim", async () => {
  const { instance, sent } = deployment(90_000)

  const both = Promise.all([instance().refresh(), instance().refresh()])

  expect(await settle(both)).toEqual(["r+", "r+"])
  expect(sent).toEqual(["r"])
})

test("the claim of a silent instance is taken over after 5 s, and its late tokens are stored", async () => {
  const { instance, sent } = deployment(8_000)
  const silent = instance()
  const first = silent.refresh()
  await advance(100)
  silent.link = "down"

  const second = instance().refresh()
  await advance(4_800)
  expect(sent).toEqual(["r"])
  expect(await settle(second)).toBe("invalid_grant")
  silent.link = "up"

  expect(await settle(first)).toBe("r+")
  expect(await settle(instance().refresh())).toBe("r+")
})

/** Returns a holder that stalls during its refresh, and a second caller. */
async function stalled(options?: RefreshOnceOptions, lateMs = 0) {
  const { instance, sent } = deployment(90_000)
  const holder = instance(options)
  void holder.refresh()
  await advance(100)
  holder.link = "stalled"
  await advance(lateMs)
  return { holder, sent, second: instance(options).refresh() }
}

test("a holder that stalls for 58 s isn't overtaken while it is connected", async () => {
  const { holder, second, sent } = await stalled()

  await advance(58_000)
  holder.link = "up"

  expect(await settle(second)).toBe("r+")
  expect(sent).toEqual(["r"])
})

test.for([
  ["after 60 s", {}, 0, 60_500],
  ["soon after its claim has expired", {}, 30_000, 35_500],
  ["after 5 s with `gracePeriodMs`", { gracePeriodMs: 30_000 }, 0, 5_500],
] as const)("a stalled holder is overtaken %s", async ([, options, lateMs, waitMs]) => {
  const { sent } = await stalled(options, lateMs)

  await advance(waitMs - 1_000)
  expect(sent).toEqual(["r"])
  await advance(1_000)

  expect(sent).toEqual(["r", "r"])
})

test("a stalled holder is overtaken as soon as its connection is gone", async () => {
  const { holder, sent } = await stalled()
  await advance(20_000)

  holder.link = "down"
  await advance(1_500)

  expect(sent).toEqual(["r", "r"])
})

test("an instance that comes back doesn't undo a logout", async () => {
  const { instance, sent } = deployment(8_000)
  const [silent, other] = [instance(), instance()]
  const first = silent.refresh()
  await advance(100)
  silent.link = "down"
  await settle(forget("r", { store: other.store }))

  silent.link = "up"
  await settle(first)

  expect(await settle(other.refresh())).toBe("invalid_grant")
  expect(sent).toEqual(["r"])
})

test("a stored logout is spent, unless it is marked as not rotated", async () => {
  const { instance, sent } = deployment(0)
  const one = instance()
  const stored = { r: '{"revoked":true,"spent":true,"isUnrotated":true}', s: '{"spent":true}' }

  for (const [token, record] of Object.entries(stored)) {
    const cipher = await nodeCipher.forToken(token)
    await one.store.compareAndSet(cipher.key, null, await cipher.encrypt(record), 60_000)
  }

  expect(await settle(one.refresh("s"))).toBe("invalid_grant")
  expect(await settle(one.refresh("r"))).toBe("r+")
  expect(sent).toEqual(["r"])
})

test("while the store is unreachable, nothing is sent", async () => {
  const { instance, sent } = deployment(0)
  const one = instance()
  one.link = "down"

  expect(await settle(one.refresh())).toMatch(/nothing was sent.*connection refused/)
  expect(sent).toEqual([])

  const waiting = one.refresh()
  await advance(7_000)
  one.link = "up"
  expect(await settle(waiting)).toBe("r+")
})

test("with `sendIfStoreFails`, a refresh is sent after 2 s, and stored when the store is back", async () => {
  const { instance, sent } = deployment(0)
  using warn = vi.spyOn(process, "emitWarning").mockReturnValue()
  const onRefresh = vi.fn<() => void>()
  const one = instance({ sendIfStoreFails: true, onRefresh })
  one.link = "down"

  const refreshed = one.refresh()
  await advance(2_500)
  expect(sent).toEqual(["r"])
  expect(await settle(refreshed)).toBe("r+")
  one.link = "up"
  await advance(1_000)

  expect(await settle(instance().refresh())).toBe("r+")
  expect(onRefresh).toHaveBeenCalledWith(expect.objectContaining({ locked: false }))
  expect(warn).toHaveBeenCalledWith(expect.any(String), { code: "REFRESH_ONCE_UNPROTECTED" })
})

test("`sendIfStoreFails` never sends a token whose claim was seen, not even in a retry", async () => {
  const { instance, sent } = deployment(1_000)
  const [holder, waiter] = [
    instance({ sendIfStoreFails: true }),
    instance({ sendIfStoreFails: true }),
  ]
  const [first, second] = [holder.refresh(), waiter.refresh()]
  await advance(100)
  waiter.link = "down"
  await settle(first)
  holder.link = "down"

  expect(await settle(second)).toMatch(/nothing was sent/)
  expect(await settle(waiter.refresh())).toMatch(/nothing was sent/)
  expect(await settle(holder.refresh())).toMatch(/nothing was sent/)
  expect(sent).toEqual(["r"])
})

test("`sendIfStoreFails` remembers a claim if `refreshOnce` is called for each request", async () => {
  const { instance, sent } = deployment(0)
  const one = instance({ sendIfStoreFails: true })
  await settle(one.refresh())
  one.link = "down"

  const next = instance({ sendIfStoreFails: true, store: one.store })

  expect(await settle(next.refresh())).toMatch(/nothing was sent/)
  expect(sent).toEqual(["r"])
})

test("a claim that the store loses in a restart isn't taken for a free token", async () => {
  const { instance, restartEmpty, sent } = deployment(4_000)
  const both = Promise.all([instance().refresh(), instance().refresh()])
  await advance(100)

  restartEmpty()

  expect(await settle(both)).toEqual(["r+", "r+"])
  expect(sent).toEqual(["r"])
})

test("an outage during a refresh neither delays its caller nor lets a waiter send", async () => {
  const { instance, sent } = deployment(1_000)
  const [holder, waiter] = [instance(), instance()]
  const [first, second] = [holder.refresh(), waiter.refresh()]
  await advance(100)
  holder.link = waiter.link = "down"

  expect(await settle(first)).toBe("r+")
  await advance(5_000)
  waiter.link = "up"
  await advance(2_000)
  holder.link = "up"

  expect(await settle(second)).toBe("r+")
  expect(sent).toEqual(["r"])
})

test("a response that is stored late doesn't get a longer window", async () => {
  const { instance } = deployment(1_000)
  const holder = instance()
  const first = holder.refresh()
  await advance(100)
  holder.link = "down"
  await settle(first)
  await advance(40_000)
  holder.link = "up"

  await advance(19_000)

  expect(await settle(instance().refresh())).toBe("invalid_grant")
})

test("a claim whose confirmation was lost is still used", async () => {
  const { instance, sent } = deployment(0)
  const one = instance()
  const compareAndSet = one.store.compareAndSet.bind(one.store)
  vi.spyOn(one.store, "compareAndSet").mockImplementationOnce(async (...args) => {
    await compareAndSet(...args)
    return new Promise(() => {})
  })

  const refreshed = one.refresh()
  await advance(3_000)

  expect(sent).toEqual(["r"])
  expect(await settle(refreshed)).toBe("r+")
})

test("`refreshesSettled` waits until the response of an aborted caller is stored", async () => {
  const { instance, sent } = deployment(1_000)
  const [stopping, browser] = [instance(), new AbortController()]
  const aborted = stopping.refresh("r", browser.signal)
  await advance(100)
  browser.abort()
  await aborted
  stopping.link = "down"
  setTimeout(() => (stopping.link = "up"), 4_000)

  await settle(refreshesSettled())

  expect(stopping.link).toBe("up")
  stopping.link = "down"
  expect(await settle(instance().refresh())).toBe("r+")
  expect(sent).toEqual(["r"])
})

test("`refreshesSettled` includes a refresh that was started just before", async () => {
  const { instance } = deployment(1_000)
  const startedAt = Date.now()
  void instance().refresh()

  await settle(refreshesSettled())

  expect(Date.now() - startedAt).toBeGreaterThanOrEqual(1_000)
})

test("in an edge runtime, a cancelled request blocks neither a later one nor `refreshesSettled`", async () => {
  const never = new Promise<never>(() => {})
  const get = vi.fn<RefreshStore["get"]>(async () => null)
  const store = { get, compareAndSet: async () => true }
  const server = vi.fn<() => Promise<Response>>(async () => Response.json({ refresh_token: "r+" }))
  const send = edge.refreshOnce(server, { store })
  const body = new URLSearchParams({ grant_type: "refresh_token", refresh_token: "r" })
  server.mockReturnValueOnce(never)
  void send("https://auth.example/token", { method: "POST", body })
  await vi.waitFor(() => expect(server).toHaveBeenCalledOnce())
  // The runtime also drops the timers of the cancelled request.
  vi.clearAllTimers()

  const response = await send("https://auth.example/token", { method: "POST", body })
  await advance(600_000)

  expect(response.status).toBe(200)
  await expect(settle(refreshesSettled())).resolves.toBeUndefined()
})

test("the sweeper runs until the last record has expired, and leaves no timer", async () => {
  const sweptAt: number[] = []
  const start = Date.now()
  sweeper(() => void sweptAt.push(Date.now() - start))(25_000)

  await advance(120_000)

  expect(sweptAt).toEqual([0, 10_000, 20_000, 30_000])
  expect(vi.getTimerCount()).toBe(0)
})

test.for([
  [{ store: "redis://user:hunter2@host" }, /^(?!.*hunter2).*must be an ioredis/],
  [{ store: Promise.resolve() }, /Await it/],
  [{ store: null }, /must be an ioredis/],
  [{ store: "memory", sendIfStoreFails: "false" }, /sendIfStoreFails/],
  [{ store: "memory", windowMs: 0 }, /windowMs/],
  [{ store: "memory", windowMs: Infinity }, /windowMs/],
] as const)("%j is rejected at once", ([options, message]) => {
  expect(() => refreshOnce(options as never)).toThrow(message)
})

test.for([{}, { store: "memory" }] as const)("an edge runtime rejects %j at once", (options) => {
  expect(() => edge.refreshOnce(options)).toThrow(/edge runtime/)
})
