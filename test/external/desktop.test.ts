/**
 * `npm run desktop`, with real windows, mouse and keyboard. It installs Slint from the registry.
 */

import { execFile } from "node:child_process"
import { globSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

import { expect, onTestFinished, test, vi } from "vitest"

import { DEMO, Desktop, PANEL } from "../../cluster/desktop/desktop.ts"

vi.setConfig({ testTimeout: 1_200_000 })

const NAMES = ["Laptop", "Desktop", "Studio"]

async function start() {
  const desktop = new Desktop()
  onTestFinished(() => desktop.close())
  await desktop.start()
  return desktop
}

async function pair(desktop: Desktop, inviter: string, newcomer: string) {
  await desktop.click(inviter, "Add a device")
  await desktop.click(inviter, "Copy ticket")
  await desktop.shows(inviter, /^Copied$/m)
  await desktop.click(newcomer, "Join another device")
  await desktop.shows(newcomer, /^Join$/m)
  await desktop.press(newcomer, "ctrl+v")
  await desktop.shows(newcomer, /^Ticket QUORATE\d/m)
  await desktop.click(newcomer, "Join")
  await desktop.shows(newcomer, /share one login/)
  await desktop.hides(inviter, /^Cancel$/m)
}

async function callApi(desktop: Desktop, name: string) {
  const answer = /HTTP 200\nAnswered at (\S+)/
  const before = answer.exec(await desktop.text(name))?.[1] ?? "never"
  await desktop.click(name, "Call the API")
  await desktop.shows(name, new RegExp(`HTTP 200\nAnswered at (?!${before})`))
}

test("the windows log in, pair, fail over, fall back, rejoin, remove a device and sign out", async () => {
  const desktop = await start()
  await desktop.click("Laptop", "Log in")
  await desktop.shows("Laptop", /^ada\n[^]*^Token \d+$/m)
  await callApi(desktop, "Laptop")

  // A mistyped ticket and a cancelled invitation do no harm.
  await desktop.click("Desktop", "Join another device")
  await desktop.shows("Desktop", /^Join$/m)
  await desktop.press("Desktop", "1", "2", "3", "Return")
  await desktop.shows("Desktop", /code is wrong/)
  await desktop.click("Desktop", "Close")
  await desktop.click("Laptop", "Add a device")
  await desktop.shows("Laptop", /Copy ticket/)
  await desktop.press("Laptop", "Escape")
  await desktop.hides("Laptop", /^Cancel$/m)

  await pair(desktop, "Laptop", "Desktop")
  await pair(desktop, "Desktop", "Studio")
  await desktop.shows(PANEL, /Crash the device that refreshes/)

  // Failover.
  const first = await desktop.shows("Studio", /^Refreshed by (\w+)$/m)
  const [second = "", last = ""] = NAMES.filter((name) => name !== first)
  await desktop.click(PANEL, "Crash", first)
  await desktop.shows(last, new RegExp(`^${first}\nLast active `, "m"))
  await callApi(desktop, last)
  await desktop.shows(last, new RegExp(`^(?:${second}|${last})\nRefreshing the login`, "m"))
  await desktop.shows(last, new RegExp(`^Refreshed by (?:${second}|${last})$`, "m"))

  // The stages without a quorum, and the fallback.
  await desktop.click(PANEL, "Crash", second)
  await desktop.shows(last, /^Connecting/m)
  await desktop.click(last, "Call the API")
  await desktop.shows(last, /^Failed at .*\nThe request timed out/m)
  await desktop.click(last, "Log in on this device")
  await desktop.shows(last, /Some providers allow only one login/)
  await desktop.click(last, "Continue")
  await desktop.shows(last, /From this device's standby login/)
  await desktop.hides(last, /^Cancel$/m)
  await callApi(desktop, last)

  // The rejoin.
  for (const name of [first, second]) await desktop.click(PANEL, "Reopen", name)
  for (const name of NAMES) {
    await desktop.shows(name, /3 devices share one login/)
    await callApi(desktop, name)
  }

  // A closed window keeps its login.
  await desktop.click(PANEL, "Close", "Studio")
  await desktop.shows(PANEL, /Studio is closed/)
  await desktop.click(PANEL, "Reopen", "Studio")
  await desktop.shows("Studio", /3 devices share one login/)

  // A removed device can be added again. It can't be removed while it refreshes.
  await desktop.click("Laptop", "Remove", "Studio")
  await desktop.shows("Laptop", /Refreshing the login/)
  await desktop.hides("Laptop", /Refreshing the login/)
  await desktop.click("Laptop", "Remove device")
  await desktop.shows("Studio", /This device was removed/)
  await desktop.shows("Desktop", /2 devices share one login/)
  await pair(desktop, "Desktop", "Studio")
  await callApi(desktop, "Studio")

  // A device can't sign out while it refreshes either.
  await desktop.click("Desktop", "Sign out")
  await desktop.shows("Laptop", /Refreshing the login/)
  await desktop.hides("Laptop", /Refreshing the login/)
  await desktop.click("Desktop", "Sign out this device")
  await desktop.shows("Desktop", /^Signed out$/m)
  await desktop.shows("Laptop", /2 devices share one login/)

  expect(await desktop.text(PANEL)).toMatch(/Reused tokens: 0\nRevoked logins: 0/)
  expect(await desktop.endDemo()).toEqual({
    code: 0,
    output: expect.stringMatching(/Refreshes: [1-9]\d*\. Reused tokens: 0\. Revoked logins: 0\./),
  })
  expect(readdirSync(desktop.home).filter((name) => name.startsWith("quorate-desktop"))).toEqual([])
})

test("two clicks show a failover", async () => {
  const desktop = await start()

  await desktop.click(PANEL, "Set up all three")
  const crashed = await desktop.shows(PANEL, /^Crash (\w+)$/m)
  await desktop.click(PANEL, `Crash ${crashed}`)

  const successor = await desktop.shows(PANEL, /^(\w+) took over$/m)
  expect(successor).not.toBe(crashed)
  for (const name of NAMES.filter((one) => one !== crashed))
    await desktop.shows(name, new RegExp(`Expires in \\d+ s\nRefreshed by ${successor}`))
  expect(await desktop.text(PANEL)).toMatch(/Reused tokens: 0\nRevoked logins: 0/)
})

test("separate logins are no dead end, and the last device continues after two are closed", async () => {
  const desktop = await start()
  for (const name of ["Laptop", "Desktop"]) await desktop.click(name, "Log in")
  await desktop.shows(PANEL, /These are separate logins/)
  await desktop.click("Desktop", "Sign out")
  await desktop.click("Desktop", "Sign out this device")
  await pair(desktop, "Laptop", "Desktop")

  await desktop.click(PANEL, "Set up all three")

  for (const name of NAMES) await desktop.shows(name, /3 devices share one login/)
  expect(await desktop.text(PANEL)).not.toContain("Set up all three")

  await desktop.shows(PANEL, /Crash the device that refreshes/)
  for (const name of ["Laptop", "Desktop"]) {
    await desktop.click(PANEL, "Close", name)
    await desktop.shows(PANEL, new RegExp(`${name} is closed`))
  }
  await desktop.shows("Studio", /^Studio\nRefreshing the login/m)
  await desktop.shows("Studio", /^Refreshed by Studio$/m)
  await callApi(desktop, "Studio")
})

test.each([
  ["no display", "", /There is no display.*\n`npm start` shows/],
  ["a display that doesn't work", ":none", /No window could be opened[^]*`npm start` shows/],
])("with %s, the command says what to do", async (_, DISPLAY, advice) => {
  const env = { ...process.env, DISPLAY, WAYLAND_DISPLAY: "" }

  await expect(promisify(execFile)(process.execPath, [DEMO], { env })).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringMatching(advice),
  })
})

test("if a system library is missing, the command says how to install it", async () => {
  const desktop = await start()
  await desktop.shows(PANEL, /Log in on one device/)
  await desktop.endDemo()
  const [original = ""] = globSync(join(DEMO, "../../node_modules/@slint-ui/*-gnu/*.node"))
  const copy = join(desktop.home, "slint.node")

  // Slint is linked against the first, and loads the others while it runs.
  for (const name of ["input", "xkbcommon-x11", "Xcursor"]) {
    // This copy of Slint asks for a library that no system has.
    const changed = readFileSync(original, "latin1").replaceAll(`lib${name}.so`, `not${name}.so`)
    writeFileSync(copy, changed, "latin1")

    await expect(
      desktop.run("env", `NAPI_RS_NATIVE_LIBRARY_PATH=${copy}`, process.execPath, DEMO),
    ).rejects.toMatchObject({
      code: 1,
      stderr: expect.stringMatching(`^.*(?:not${name}|X11).* is missing.*\n.*apt-get install`),
    })
  }
})
