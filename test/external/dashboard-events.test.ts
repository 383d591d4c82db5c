/**
 * The dashboard in a real browser, with two real devices. After each random step, its events must
 * agree with the audit log and the server's counters, and those that it has shown must stay.
 */

import { join } from "node:path"

import { beforeAll, expect, test, vi } from "vitest"

import { type Page, startBrowser } from "../../cluster/browser.ts"
import { readOrCreateClientSecret } from "../../packages/gateway/src/clients.ts"
import { gatewayOf } from "../../packages/gateway/test/gateways.ts"
import { auditProfile } from "../../src/admin/audit.ts"
import { randomIntBelow, seededRandom } from "../../src/core/base/random.ts"
import { joinCluster, type Session } from "../../src/index.ts"
import { directory, loggedIn, login, open, server } from "../session/profiles.ts"

const SEEDS = process.env["DASHBOARD_SEED"]?.split(",").map(Number) ?? [1, 2, 3]
const STEPS = 12
/** With more events than this, those of another step may not fit on the page. */
const EVENTS_MAX = 18
const PATIENCE = { timeout: 60_000, interval: 100 }

const SENTENCES: Readonly<Record<string, (who: string) => string>> = {
  login: (who) => `Somebody logged in on ${who}.`,
  logout: (who) => `A logout was recorded by ${who}.`,
  result: (who) => `${who} fetched a new token.`,
  rejected: (who) => `The server rejected the refresh token that ${who} sent.`,
  admit: (who) => `${who} joined.`,
  remove: (who) => `${who} was removed.`,
}
const isAudited = (text: string): boolean => !text.endsWith("(seen by this gateway)")

let page: Page

beforeAll(async () => {
  const browser = await startBrowser()
  page = browser.page
  return () => browser.close()
})

async function events(): Promise<readonly string[]> {
  const texts = `[...document.querySelectorAll("#story span")].map((one) => one.textContent)`
  return ((await page.evaluate(texts)) as readonly string[]).toReversed()
}

async function audited(profile: string): Promise<readonly string[]> {
  const { lines, names } = await auditProfile(profile)
  return lines.flatMap(({ by, member, what }) => SENTENCES[what]?.(names.get(member ?? by)!) ?? [])
}

test.each(SEEDS)("the dashboard stays true during the random steps of seed %i", async (seed) => {
  const as = await server()
  // The founder is the voter, so the gateway's device begins without a vote.
  const first = await loggedIn(as, { name: "laptop-0" })
  let { profile: laptopProfile, session: laptop } = first
  const profile = directory()
  await joinCluster({ profile, name: "desk", key: "file", ticket: (await laptop.invite()).ticket })
  const desk = await open({ profile })
  await desk.getToken()
  const clients = join(profile, "gateway")
  const stateDb = join(profile, "state.db")
  readOrCreateClientSecret(clients, "default")
  let gateway = await gatewayOf(desk, { clients, stateDb })
  const place = { type: "tcp", host: "127.0.0.1", port: Number(new URL(gateway.url).port) } as const
  let joins = 1
  /** Checks the page while the gateway's device is alone, and then adds another laptop. */
  const replaceLaptop = async (): Promise<void> => {
    await laptop.close()
    await page.until("document.querySelectorAll('#members tbody tr').length === 1")
    const alone = await events()
    expect(alone.findLast((one) => /^desk .* a voter/.test(one)) ?? "").not.toContain("no longer")
    expect(alone.filter((one) => one.includes("a device"))).toEqual([])
    laptopProfile = directory()
    const own = { profile: laptopProfile, name: `laptop-${joins}`, key: "file" } as const
    joins += 1
    await joinCluster({ ...own, ticket: (await desk.invite()).ticket })
    laptop = await open(own)
    await vi.waitFor(() => expect(laptop.status().members).toHaveLength(2), PATIENCE)
  }
  const withoutLaptop = async (work?: () => Promise<unknown>): Promise<void> => {
    await laptop.close()
    await page.until("document.querySelector('#members [data-state=away]') !== null")
    await work?.()
    laptop = await open({ profile: laptopProfile })
    await page.until("document.querySelector('#members [data-state=away]') === null")
    await vi.waitFor(async () => expect(await desk.catchUp()).toBe(true), PATIENCE)
  }
  let refreshToken: string | null = first.refreshToken
  const ended = { logouts: 0, rejections: 0 }

  const always: Readonly<Record<string, (device: Session) => Promise<unknown>>> = {
    login: async (device) => (refreshToken = await login(as, device)),
    catchUp: () => laptop.catchUp(),
    away: () => withoutLaptop(),
    remove: async () => {
      await desk.removeMember(laptop.status().members.find(({ self }) => self)!.id)
      await replaceLaptop()
    },
    leave: async () => {
      await laptop.leave()
      await replaceLaptop()
    },
    restart: async () => {
      await gateway.close()
      await page.until("!document.querySelector('#notice').hidden")
      gateway = await gatewayOf(desk, { clients, stateDb, place })
      await page.until("document.querySelector('#notice').hidden")
    },
  }
  const whileLoggedIn: typeof always = {
    refresh: (device) => device.getToken({ mode: "force" }),
    logout: async (device) => {
      await device.logout({ revoke: false })
      ended.logouts += 1
      refreshToken = null
    },
    logoutAlone: async () => {
      await withoutLaptop(() => desk.logout({ revoke: false }))
      ended.logouts += 1
      refreshToken = null
    },
    revoke: async (device) => {
      as.revokeFamily(refreshToken!)
      await expect(device.getToken({ mode: "force" })).rejects.toThrow(/./)
      ended.rejections += 1
      refreshToken = null
    },
  }

  const random = seededRandom(seed)
  const pick = <T>(items: readonly T[]): T => items[randomIntBelow(random, items.length)]!
  const steps: string[] = []
  let before: readonly string[] = []
  await page.open(gateway.dashboard ?? "")
  await page.until("document.querySelector('#stage').innerText.includes('Ready')")

  for (let step = 0; step < STEPS && (await events()).length <= EVENTS_MAX; step += 1) {
    const possible = { ...always, ...(refreshToken && whileLoggedIn) }
    // After a removal the gateway's device has the vote, so the voter is away at the beginning.
    const name = ["logoutAlone", "login", "refresh"][step] ?? pick(Object.keys(possible))
    const device = pick([desk, laptop])
    steps.push(`${name} (${device === desk ? "desk" : "laptop"})`)
    await device.catchUp()
    await possible[name]!(device)

    const frames: (readonly string[])[] = []
    const after = `after ${steps.join(", ")}`
    await vi.waitFor(async () => {
      const shown = (await events()).filter(isAudited)
      frames.push(shown)
      const count = (text: string): number => shown.filter((one) => one.includes(text)).length
      const { minted, refreshes } = as.counters()
      const counts = ["logged in", "fetched", "logout", "rejected", "joined", "was removed"]
      expect({ after, shown, counts: counts.map(count) }).toEqual({
        after,
        shown: await audited(profile),
        counts: [minted, refreshes, ended.logouts, ended.rejections, joins, joins - 1],
      })
    }, PATIENCE)
    for (const shown of frames) {
      expect({ after, kept: shown.slice(0, before.length) }).toEqual({ after, kept: before })
      before = shown
    }
  }
})
