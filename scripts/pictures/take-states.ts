/**
 * Takes pictures of the gateway's dashboard in each state, on a phone and a desktop, light and
 * dark. They are for developers who change the page.
 */

import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { startBrowser } from "../../cluster/browser.ts"
import { statePage, STATES } from "./states.ts"

/** The widths of a phone and a desktop. */
const WIDTHS = [390, 1_280]

export async function takeStates(directory: string): Promise<void> {
  for (const width of WIDTHS) {
    const { close, page } = await startBrowser({ width })
    try {
      for (const state of Object.keys(STATES)) {
        const served = await statePage(state)
        await page.open(served.url)
        await page.until("document.querySelector('#stage strong').textContent !== ''")
        // The page fades in.
        await pause(500)
        for (const value of ["light", "dark"]) {
          const features = [{ name: "prefers-color-scheme", value }]
          await page.say("Emulation.setEmulatedMedia", { features })
          const whole = { format: "png", captureBeyondViewport: true }
          const { data } = await page.say("Page.captureScreenshot", whole)
          const name = `${state}-${width}-${value}.png`
          writeFileSync(join(directory, name), Buffer.from(String(data), "base64"))
        }
        served.close()
      }
    } finally {
      await close()
    }
  }
}
