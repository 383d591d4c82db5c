/**
 * `npm run pictures -- DIRECTORY`: makes the pictures of the README and the manual. They show a
 * real cluster whose leader was killed, light and dark, the first questions of `quorate up`, how a
 * second machine joins, and two diagrams. With `--states` it shows the gateway's dashboard in every
 * state instead, and with `--desktop` the windows of `npm run desktop`.
 */

import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { type Page, startBrowser } from "../../cluster/browser.ts"
import { toolArguments } from "../../cluster/tool-arguments.ts"
import { takeDesktop } from "./desktop.ts"
import { FAILOVER, REFRESH } from "./diagrams.ts"
import { svgOf } from "./sequence.ts"
import { takeStates } from "./take-states.ts"
import { firstLogin, secondMachine } from "./terminal.ts"

const DEMO = join(import.meta.dirname, "../../cluster/demo.ts")
/** After this time the page's animation of a refresh is over. */
const CALM_MS = 2_000
const MARGIN = 12
/** The README shows the pictures 720 px wide, so use the narrowest page that has two columns. */
const SIZE = { width: 960, height: 1_300 }

const USAGE = `usage: npm run pictures -- [--states | --desktop] [DIRECTORY]

Makes the pictures of the README and the manual, by default in examples/pictures.

  --states   capture the dashboard in every state instead, by default in pictures
  --desktop  capture the windows of npm run desktop instead`

const { positionals, values } = toolArguments(USAGE, {
  allowPositionals: true,
  options: {
    desktop: { type: "boolean", default: false },
    states: { type: "boolean", default: false },
  },
})
const directory = positionals[0] ?? (values.states ? "pictures" : "examples/pictures")
mkdirSync(directory, { recursive: true })
if (values.states) await takeStates(directory)
else if (values.desktop) await takeDesktop(directory)
else await takeReadme()

async function takeReadme(): Promise<void> {
  writeFileSync(join(directory, "refresh.svg"), svgOf(REFRESH))
  writeFileSync(join(directory, "failover.svg"), svgOf(FAILOVER))
  writeFileSync(join(directory, "up.svg"), await firstLogin())
  const { narrow, wide } = await secondMachine()
  writeFileSync(join(directory, "second-machine.svg"), wide)
  writeFileSync(join(directory, "second-machine-phone.svg"), narrow)
  const demo = spawn(process.execPath, [DEMO, "--web"], { stdio: ["ignore", "pipe", "inherit"] })
  const ended = once(demo, "exit")
  const browser = await startBrowser(SIZE)
  try {
    await play(browser.page, await addressOf(demo.stdout))
  } finally {
    await browser.close()
    demo.kill("SIGINT")
    await ended
  }
}

async function addressOf(said: NodeJS.ReadableStream): Promise<string> {
  let text = ""
  for await (const chunk of said) {
    text += String(chunk)
    const address = /http\S+(?=\s)/.exec(text)?.[0]
    if (address !== undefined) return address
  }
  throw new Error("the demonstration did not start")
}

async function play(page: Page, address: string): Promise<void> {
  const press = (what: string): Promise<unknown> =>
    page.evaluate(`document.querySelector("[data-do=${what}]").click()`)
  const generation = (number: number): Promise<void> =>
    page.until(`document.querySelector("#number").textContent.endsWith(" ${number}")`)
  await page.open(address)
  await generation(1)
  await press("kill")
  await press("stampede")
  await generation(2)
  await pause(CALM_MS)
  for (const value of ["light", "dark"]) {
    const features = [{ name: "prefers-color-scheme", value }]
    await page.say("Emulation.setEmulatedMedia", { features })
    await pause(200)
    // The row with the cluster, the table of members and the Raft log.
    const place = "document.querySelector('#cluster').getBoundingClientRect().toJSON()"
    const { height, x, y } = (await page.evaluate(place)) as Record<"height" | "x" | "y", number>
    const [left, top] = [x - MARGIN, y - MARGIN]
    const width = SIZE.width - 2 * left
    const clip = { x: left, y: top, width, height: height + 2 * MARGIN, scale: 1.5 }
    const { data } = await page.say("Page.captureScreenshot", { format: "png", clip })
    writeFileSync(join(directory, `failover-${value}.png`), Buffer.from(String(data), "base64"))
  }
}
