/**
 * Takes the picture of `npm run desktop`: three paired windows after a refresh. Needs ImageMagick.
 */

import { join } from "node:path"

import { Desktop, PANEL } from "../../cluster/desktop/desktop.ts"

const SCALE = 1.5
const NAMES = ["Laptop", "Desktop", "Studio"]

export async function takeDesktop(directory: string): Promise<void> {
  const desktop = new Desktop(SCALE)
  try {
    await desktop.start()
    await desktop.click(PANEL, "Set up all three")
    await desktop.shows(PANEL, /Crash the device/)
    for (const name of NAMES) {
      await desktop.click(name, "Call the API")
      await desktop.shows(name, /HTTP 200/)
    }
    await desktop.run("xdotool", "mousemove", "0", "0")
    for (const name of NAMES) await desktop.shows(name, /Refreshed by/)
    await desktop.shows("Studio", /Expires in 1[3-5] s/)
    const screen = join(desktop.home, "screen.png")
    await desktop.run("import", "-window", "root", screen)
    await desktop.run("convert", screen, ...FRAMED, join(directory, "desktop.png"))
  } finally {
    await desktop.close()
  }
}

/**
 * The display has no window manager: replace its black background, and give the windows shadows.
 */
const FRAMED = [
  ["-alpha", "set", "-fill", "none", "-draw", "color 0,0 floodfill", "-trim", "+repage"],
  ["(", "+clone", "-background", "#10131a", "-shadow", "35x8+0+4", ")", "+swap"],
  ["-background", "none", "-layers", "merge", "+repage", "-depth", "8", "-strip"],
].flat()
