// The examples of `refreshOnce` on the web, with the libraries of this folder. @module-tag long

import { type ChildProcessByStdio, spawn } from "node:child_process"
import { once } from "node:events"
import { cpSync, existsSync, mkdirSync, mkdtempSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, dirname, join } from "node:path"
import type { Readable } from "node:stream"
import { text } from "node:stream/consumers"

import { expect, onTestFinished, test } from "vitest"

import { ROOT } from "../../../cluster/programs.ts"
import { chromium, type Tab } from "../../external/chromium.ts"
import { isThere } from "../../external/programs.ts"

/** Runs a copy of the example, so that nothing is installed into the checkout. */
function start(path: string, ...packages: string[]): ChildProcessByStdio<null, Readable, null> {
  const copy = mkdtempSync(join(tmpdir(), "example-"))
  const filter = (file: string): boolean => basename(file) !== "node_modules"
  cpSync(join(ROOT, "examples", dirname(path)), copy, { recursive: true, filter })
  for (const name of ["quorate", ...packages]) {
    const link = join(copy, "node_modules", name)
    const places = [ROOT, import.meta.dirname].map((place) => join(place, "node_modules", name))
    mkdirSync(dirname(link), { recursive: true })
    symlinkSync(places.find(existsSync) ?? "", link)
  }
  const child = spawn(process.execPath, [join(copy, basename(path))], {
    stdio: ["ignore", "pipe", "inherit"],
  })
  onTestFinished(() => void child.kill())
  return child
}

test.runIf(isThere("redis-server"))("Auth.js on two instances refreshes once", async () => {
  const child = start("auth-js/main.mjs", "@auth/core", "ioredis")

  const [output, [code]] = await Promise.all([text(child.stdout), once(child, "close")])

  expect(output).toMatch(/✓ plain fetch: .* grant revoked/)
  expect(output).toContain("✓ refreshOnce: 8 of 8 requests served, refreshes sent: 1, grant valid")
  expect(code).toBe(0)
})

test.runIf(isThere("chromium"))(
  "the single-page application keeps the login when two tabs refresh",
  async () => {
    const child = start("tabs/serve.mjs", "oidc-client-ts", "esbuild")
    const [url = ""] = /http:\S+/.exec(String(await once(child.stdout, "data"))) ?? []
    const browser = chromium()
    const shows = (tab: Tab, words: string | RegExp) =>
      expect.poll(() => tab.run("document.body.innerText")).toMatch(words)

    const first = await browser.tab(url)
    await shows(first, "Signed out")
    await first.run("document.getElementById('sign-in').click()")
    await shows(first, "Sign in as Ada?")
    await first.run("document.querySelector('button').click()")
    await shows(first, "Signed in")
    const second = await browser.tab(url)
    await shows(second, "Signed in")
    await second.run("document.getElementById('refresh').click()")

    // On a busy machine, the second tab may start only after the first has finished.
    for (const tab of [first, second])
      await shows(tab, /Signed in[^]*refreshes: [12], grants revoked: 0/)
  },
)
