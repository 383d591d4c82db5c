/** Loads Slint. Its types are declared here, so that the repository compiles without it. */

import { createRequire } from "node:module"

interface SlintWindow {
  readonly window: { logicalPosition: { x: number; y: number }; hide(): void }
  /** Shows the window, and resolves when it is closed. */
  run(): Promise<void>
}

interface Slint {
  loadFile(path: URL): Readonly<Record<string, new () => unknown>>
}

// Without a working display, Slint would otherwise try to take over the Linux console.
process.env["SLINT_BACKEND"] ??= "winit"

/** Creates the window `Main` of a file in `ui`. `T` lists its properties and callbacks. */
export function createWindow<T>(file: string): SlintWindow & T {
  // The demo may have installed it only a moment ago.
  const slint = createRequire(import.meta.url)("slint-ui") as Slint
  const { Main } = slint.loadFile(new URL(`ui/${file}`, import.meta.url))
  if (Main === undefined) throw new Error(`${file} exports no Main`)
  return new Main() as SlintWindow & T
}
