/**
 * The demonstration's page in a real browser, with real members. After each press of a button,
 * what the page shows must agree with the server's counters and the members' own reports.
 */

import { beforeAll, expect, onTestFinished, test, vi } from "vitest"

import { type Page, startBrowser } from "../../cluster/browser.ts"
import { type Account, openAccount } from "../../cluster/demo/account.ts"
import { type DemoPage, openDemoPage } from "../../cluster/demo/web.ts"
import { randomIntBelow, seededRandom } from "../../src/core/base/random.ts"

const SEEDS = process.env["DEMO_SEED"]?.split(",").map(Number) ?? [1, 2, 3]
const STEPS = 30
const PATIENCE = { timeout: 60_000, interval: 100 }

/** The states of a member that can't report. */
const ABSENT = new Set(["killed", "frozen", "asleep", "starting"])

interface Row {
  readonly name: string
  readonly role: string
  readonly generation: string
  readonly state: string
  readonly isMarkedVoter: boolean
  readonly isMarkedLeader: boolean
}

interface Shown extends Record<"title" | "advice" | "leader" | "term" | "quorum", string> {
  readonly countdown: string
  readonly centre: string
  readonly isBusy: boolean
  readonly counters: Readonly<Record<string, number>>
  /** Newest first. */
  readonly events: readonly string[]
  readonly rows: readonly Row[]
  readonly enabled: readonly { readonly action: string; readonly label: string }[]
}

const READ = `(() => {
  const all = (selector) => [...document.querySelectorAll(selector)]
  const text = (selector) => document.querySelector(selector).textContent
  const nodes = all("#nodes .node")
  return {
    title: text("#stage strong"), advice: text("#stage span:last-child"),
    leader: text("#leader"), term: text("#term"), quorum: text("#quorum"),
    countdown: text("#left"), centre: text("#number"),
    isBusy: all("[data-do][aria-busy=true]").length > 0,
    counters: Object.fromEntries(all("[data-count]").map((one) => [one.dataset.count, Number(one.textContent)])),
    events: all("#story span").map((one) => one.textContent),
    rows: all("#members tbody tr").map((row, at) => {
      const [name, role, generation, state] = [...row.cells].map((cell) => cell.textContent)
      const isMarkedVoter = getComputedStyle(nodes[at].querySelector(".vote")).display !== "none"
      return { name, role, generation, state, isMarkedVoter, isMarkedLeader: nodes[at].dataset.solid === "yes" }
    }),
    enabled: all("[data-do][aria-disabled=false]").map((one) => ({ action: one.dataset.do, label: one.firstChild.textContent })),
  }
})()`

let page: Page
const exceptions: string[] = []

beforeAll(async () => {
  const browser = await startBrowser()
  page = browser.page
  page.heard.add(({ method, params }) => {
    if (method === "Runtime.exceptionThrown") exceptions.push(JSON.stringify(params))
  })
  return () => browser.close()
})

async function openDemo(names?: readonly string[]): Promise<DemoPage & { account: Account }> {
  const account = await openAccount({})
  const demo = await openDemoPage(account, names)
  onTestFinished(demo.close)
  await page.open(demo.url)
  await shows("#stage", "Ready")
  return { ...demo, account }
}

const read = async (): Promise<Shown> => (await page.evaluate(READ)) as Shown
const element = (selector: string): string => `document.querySelector("${selector}")`
const button = (action: string): string => element(`[data-do=${action}]`)
const select = (name: string) => page.evaluate(`${element(`[value=${name}]`)}.click()`)
const focused = () => page.evaluate("document.activeElement.dataset.do")

function shows(selector: string, text: string): Promise<void> {
  return page.until(`${element(selector)}.innerText.includes(${JSON.stringify(text)})`)
}

/** Presses a button with the keyboard. */
async function press(action: string): Promise<void> {
  await page.evaluate(`${button(action)}.focus()`)
  const key = { key: "Enter", code: "Enter", windowsVirtualKeyCode: 13 }
  await page.say("Input.dispatchKeyEvent", { type: "keyDown", text: "\r", ...key })
  await page.say("Input.dispatchKeyEvent", { type: "keyUp", ...key })
}

async function doubleClick(action: string): Promise<void> {
  await page.evaluate(`${button(action)}.scrollIntoView({ block: "center" })`)
  const box = await page.evaluate(`${button(action)}.getBoundingClientRect().toJSON()`)
  const { x, y } = box as Record<"x" | "y", number>
  for (const clickCount of [1, 2]) {
    const mouse = { x: x + 10, y: y + 10, button: "left", clickCount }
    await page.say("Input.dispatchMouseEvent", { type: "mousePressed", ...mouse })
    await page.say("Input.dispatchMouseEvent", { type: "mouseReleased", ...mouse })
  }
}

async function reload(): Promise<void> {
  await page.evaluate("document.body.dataset.old = 'yes'")
  await page.say("Page.reload")
  await page.until(`!document.body.dataset.old && !${element("#main")}.hidden`)
}

/** One frame must never contradict itself, even in the middle of a change. */
function expectConsistent(shown: Shown): void {
  const { advice, counters, enabled, events, leader, quorum, rows, title } = shown
  const newest = (pattern: RegExp): string => events.find((one) => pattern.test(one)) ?? ""
  const count = (pattern: RegExp): number => events.filter((one) => pattern.test(one)).length
  const names = (isSo: (row: Row) => boolean) => rows.filter(isSo).map(({ name }) => name)
  const leaders = ["none", "unknown"].includes(leader) ? [] : [leader]
  const isUnknown = rows.every(({ state }) => ABSENT.has(state))

  expect(count(/logged in/)).toBe(counters["logins"])
  expect(count(/refreshed (?:the|its) .* in [\d.]+ m?s\.$|no member has/)).toBe(
    counters["refreshes"],
  )
  expect(names(({ role }) => role === "leader")).toEqual(leaders)
  expect(names(({ isMarkedLeader }) => isMarkedLeader)).toEqual(leaders)
  expect(newest(/won the election|leads/).match(/^\w+(?= won| leads)/g) ?? []).toEqual(leaders)
  expect(newest(/^Quorum/) === "Quorum lost.").toBe(!/^\d/.test(quorum))
  expect(names(({ state }) => state === "connecting")).toEqual([])
  expect(title.startsWith("Quorum lost")).toBe(quorum.startsWith("lost"))
  expect([quorum, shown.countdown].map((one) => one === "unknown")).toEqual([isUnknown, isUnknown])
  for (const { isMarkedVoter, name, role } of isUnknown ? [] : rows) {
    expect(isMarkedVoter).toBe(role !== "learner")
    expect(newest(new RegExp(`^${name} became`)).includes("learner")).toBe(!isMarkedVoter)
  }
  // Buttons for a member depend on which one is selected.
  const named = advice.startsWith("Select") ? [] : (advice.match(/(?<=“)[^”]+/g) ?? [])
  expect(enabled.map(({ label }) => label)).toEqual(expect.arrayContaining(named))
}

/** Holds once the page has received the latest change. */
function expectTrue(shown: Shown, { account, playground }: DemoPage & { account: Account }): void {
  const { world } = playground
  const { familiesRevoked, minted, posts, refreshes, replays } = account.server!.counters()
  const { counters, events, rows } = shown
  const members = rows.map((row) => ({ ...row, process: world.member(row.name) }))
  const running = members.flatMap(({ process: { seen }, ...row }) =>
    ABSENT.has(row.state) ? [] : [{ ...row, seen: seen!, shared: seen!.logins!.shared! }],
  )
  const connected = running.filter(({ name }) => !world.isCut(name))

  expect(shown.isBusy).toBe(false)
  expect(counters).toMatchObject({ familiesRevoked, posts, refreshes, replays })
  expect(events.filter((one) => /logged in on \w+\.$/.test(one))).toHaveLength(minted)
  for (const { name, process, state } of members) {
    expect(state).not.toBe("starting")
    expect([state === "killed", state === "partitioned"]).toEqual([
      process.pid === null,
      world.isCut(name),
    ])
  }
  expect(shown.title === "All members are down").toBe(running.length === 0)
  if (running.length === 0) return

  const voters = rows.filter(({ isMarkedVoter }) => isMarkedVoter).map(({ name }) => name)
  const reachable = connected.filter(({ name }) => voters.includes(name)).length
  const hasQuorum = reachable > voters.length / 2
  expect(shown.quorum).toBe(`${hasQuorum ? "" : "lost: "}${reachable} of ${voters.length} voters`)

  const leaders = connected.filter(({ seen }) => hasQuorum && seen.role === "leader")
  expect(shown.leader).toBe(leaders.map(({ name }) => name).join() || "none")
  for (const { seen } of leaders) {
    expect(shown.term).toBe(String(seen.raft?.term))
    expect(voters.toSorted()).toEqual(seen.voters?.toSorted())
  }

  // Without a quorum the page may follow a member that uses its standby login.
  const isOnStandby = !hasQuorum && running.some(({ seen }) => seen.standby === "active")
  expect(shown.centre === "fallback").toBe(isOnStandby)
  if (isOnStandby) return
  const logins = (hasQuorum ? connected : running).map(({ shared }) => shared)
  const current = logins.toSorted((a, b) => b.epoch - a.epoch || b.generation - a.generation)[0]!
  expect(shown.centre).toBe(`generation ${current.generation}`)
  for (const { generation, shared } of running)
    expect(generation).toBe(shared.epoch < current.epoch ? "old login" : String(shared.generation))
  const isValid = (current.expiresAtMs ?? 0) > Date.now()
  expect(/^\d/.test(shown.countdown)).toBe(isValid)
  expect(events.find((one) => /valid access token/.test(one))?.includes("no valid") ?? false).toBe(
    !isValid,
  )
}

test.each(SEEDS)("the page stays true during the random buttons of seed %i", async (seed) => {
  const demo = await openDemo()
  const random = seededRandom(seed)
  const pick = <T>(items: readonly T[]): T => items[randomIntBelow(random, items.length)]!
  const steps: string[] = []
  let shown = await read()
  const settle = async (isDone: () => boolean): Promise<void> => {
    const look = async (): Promise<void> => {
      shown = await read()
      frames.push(shown)
      expect(isDone()).toBe(true)
      expectTrue(shown, demo)
    }
    const frames: Shown[] = []
    try {
      await vi.waitFor(look, PATIENCE)
      for (shown of frames) expectConsistent(shown)
    } catch (error) {
      throw new Error(`after ${steps.join(", ")}: ${JSON.stringify(shown)}`, { cause: error })
    }
  }
  const act = vi.spyOn(demo.playground, "act")

  for (let step = 1; step <= STEPS; step += 1) {
    const { name } = pick(shown.rows)
    await select(name)
    const { action } = pick((await read()).enabled)
    steps.push(`${action} (${name})`)
    await press(action)
    await settle(
      () => act.mock.settledResults.filter(({ type }) => type !== "incomplete").length === step,
    )

    expect(await focused()).toBe(action)
    if (random() < 0.1) await reload()
    expect(await page.evaluate(`${element(":checked")}.value`)).toBe(name)
  }
  expect(exceptions).toEqual([])
})

test("an error stays while it is true, a double click acts once, and a reload stops no action", async () => {
  const { playground } = await openDemo(["laptop", "desktop", "mini"])
  const act = vi.spyOn(playground, "act")
  const hasError = () => page.evaluate(`${element("#side .failure")}.checkVisibility()`)

  await select("mini")
  await doubleClick("kill")
  await shows("#story", "You killed mini")
  await press("cut")
  await shows("#side .failure", "mini is absent")
  expect(act.mock.calls.map(([order]) => order.do)).toEqual(["kill", "cut"])

  expect([await hasError(), await focused()]).toEqual([true, "cut"])
  await select("laptop")
  expect(await hasError()).toBe(false)
  await select("mini")

  await press("lose-quorum")
  await shows("#stage", "Quorum lost")
  expect(await hasError()).toBe(false)

  await press("restore")
  await vi.waitFor(() => expect(act).toHaveBeenLastCalledWith({ do: "restore" }), PATIENCE)
  await reload()
  await page.until(`!/killed|starting/.test(${element("#members")}.innerText)`)
  expect(await page.evaluate(`${element(":checked")}.value`)).toBe("mini")

  await page.evaluate("sessionStorage.clear()")
  await page.say("Page.reload")
  await shows("#door", "Open the address from your terminal")
  expect(await page.evaluate("document.body.innerText")).not.toContain("gateway")
  expect(exceptions).toEqual([])
})
