// Tabs of a real browser. Their page and their gateway have different origins.

import { build } from "esbuild"
import { expect, test } from "vitest"

import { served } from "../../packages/gateway/test/gateways.ts"
import { between } from "../../packages/browser/test/proxy.ts"
import { serve } from "../../packages/adapters/test/api.ts"
import { chromium } from "./chromium.ts"

/** Serves a page with a session in the variable `session`. What it has reported is in `heard`. */
async function page(gateway: () => string, secret: () => string): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: ["packages/browser/src/session.ts"],
    bundle: true,
    format: "esm",
    write: false,
  })
  return serve((request, response) => {
    const isScript = request.url === "/session.js"
    response.setHeader("content-type", isScript ? "text/javascript" : "text/html")
    if (isScript) return void response.end(outputFiles[0]?.contents)
    response.end(`<!doctype html><script type="module">
      import { openSession } from "/session.js"
      globalThis.session = openSession(${JSON.stringify({ gateway: gateway(), secret: secret() })})
      globalThis.heard = []
      session.subscribe((event) => heard.push(event.token?.generation ?? event.type))
    </script>`)
  })
}

test("Chromium's tabs share one event stream, and continue when the leading one is closed or frozen", async () => {
  let [gateway, secret] = ["", ""]
  const url = await page(
    () => gateway,
    () => secret,
  )
  const one = await served({ origins: [new URL(url).origin] })
  const way = await between(one.gateway.url)
  ;[gateway, secret] = [way.url, one.secret]
  const browser = chromium()
  const generation = (options: string): string =>
    `session.getToken(${options}).then(({ generation }) => generation)`

  const first = await browser.tab(url)
  expect(await first.run(generation(""))).toBe(1)
  const second = await browser.tab(url)
  expect(await second.run(generation(""))).toBe(1)
  const third = await browser.tab(url)
  expect(await third.run(generation('{ mode: "force" }'))).toBe(2)
  await expect.poll(() => first.run("heard")).toContain(2)
  expect(way.streams).toBe(1)

  await first.close()
  expect(await third.run(generation('{ mode: "force" }'))).toBe(3)
  expect(way.streams).toBe(2)

  await second.freeze(true)
  expect(await third.run(generation('{ mode: "force" }'))).toBe(4)
  expect(way.streams).toBe(3)
  await second.freeze(false)
  expect(await second.run(generation('{ mode: "force" }'))).toBe(5)
  await expect.poll(() => third.run("heard")).toContain(5)
  expect(one.as.counters()).toMatchObject({ posts: 4, tokensSentTwice: 0 })
})
