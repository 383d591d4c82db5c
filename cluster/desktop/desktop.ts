/**
 * Runs `npm run desktop` on a private X display, and uses its windows as a person does: it reads
 * them through the accessibility bus, and works the mouse and the keyboard with xdotool.
 */

import { type ChildProcess, execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import type { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import { setTimeout as pause } from "node:timers/promises"
import { promisify } from "node:util"

export const DEMO: string = join(import.meta.dirname, "../../examples/desktop/slint/demo/main.ts")
export const PANEL = "quorate demo"

const SCREEN = { width: 1_252, height: 772 }
/** Only reached if a window is stuck. */
const PATIENCE_MS = 120_000
const LOOK_MS = 150

/** An element of a window. The coordinates are relative to the window. */
interface Element {
  readonly role: string
  readonly text: string
  readonly x: number
  readonly y: number
  readonly width: number
  readonly height: number
}

export class Desktop {
  /** The demo's temporary folder is created here. */
  readonly home: string = mkdtempSync(join(tmpdir(), "quorate-display-"))
  readonly #env: NodeJS.ProcessEnv
  readonly #programs: ChildProcess[] = []
  #demo: { readonly child: ChildProcess; readonly output: Promise<string> } | null = null
  #read: (title: string) => Promise<string> = () => Promise.resolve("null")
  readonly #scale: number

  /** @param scale physical pixels for each logical one. */
  constructor(scale = 1) {
    this.#scale = scale
    this.#env = {
      ...process.env,
      GSETTINGS_BACKEND: "memory",
      TMPDIR: this.home,
      WAYLAND_DISPLAY: undefined,
      WINIT_X11_SCALE_FACTOR: String(scale),
      XDG_RUNTIME_DIR: this.home,
    }
  }

  async start(): Promise<void> {
    const size = `${SCREEN.width * this.#scale}x${SCREEN.height * this.#scale}x24`
    const display = this.#spawn("Xvfb", ["-displayfd", "1", "-noreset", "-screen", "0", size])
    this.#env["DISPLAY"] = `:${await linesOf(display.stdout)()}`
    const address = `--address=unix:path=${join(this.home, "bus")}`
    const bus = this.#spawn("dbus-daemon", ["--session", "--print-address", address])
    this.#env["DBUS_SESSION_BUS_ADDRESS"] = await linesOf(bus.stdout)()
    // Slint publishes its elements only while a screen reader is on.
    const set = ["org.freedesktop.DBus.Properties.Set", "string:org.a11y.Status"]
    const send = ["--print-reply", "--dest=org.a11y.Bus", "/org/a11y/bus", ...set]
    await this.run("dbus-send", ...send, "string:ScreenReaderEnabled", "variant:boolean:true")

    const reader = this.#spawn("/usr/bin/python3", [join(import.meta.dirname, "read-windows.py")])
    const nextLine = linesOf(reader.stdout)
    this.#read = (title) => (reader.stdin?.write(`${title}\n`), nextLine())
    const child = spawn(process.execPath, [DEMO], {
      env: this.#env,
      stdio: ["ignore", "pipe", "inherit"],
    })
    this.#demo = { child, output: text(child.stdout) }
  }

  /** Waits until the window is open. @returns its texts, one on each line. */
  text(title: string): Promise<string> {
    return this.#until(title, "anything", textOf)
  }

  /** Waits until the window's text matches. @returns the first group, or else the match. */
  shows(title: string, pattern: RegExp): Promise<string> {
    return this.#until(title, pattern, (elements) => {
      const found = pattern.exec(textOf(elements))
      return found?.[1] ?? found?.[0]
    })
  }

  /** Waits until the window is open, and its text doesn't match. */
  async hides(title: string, pattern: RegExp): Promise<void> {
    await this.#until(title, `a page without ${pattern}`, (elements) =>
      pattern.test(textOf(elements)) ? undefined : elements,
    )
  }

  /** Waits for a button, and clicks it. With `after`, it follows that text in the same row. */
  async click(title: string, label: string, after?: string): Promise<void> {
    const { height, width, x, y } = await this.#until(title, label, (elements) =>
      findButton(elements, label, after),
    )
    const middle = [x + width / 2, y + height / 2].map((value) => String(Math.round(value)))
    await this.#xdotool(title, "mousemove", "--window", "%1", ...middle, "click", "1")
  }

  /** Presses keys such as `ctrl+v` in a window. */
  async press(title: string, ...keys: readonly string[]): Promise<void> {
    await this.#xdotool(title)
    await this.run("xdotool", "key", "--delay", "60", ...keys)
  }

  /** Runs a program on this display. */
  async run(program: string, ...args: readonly string[]): Promise<void> {
    await promisify(execFile)(program, args, { env: this.#env })
  }

  /** Ends the demo as Ctrl+C does. */
  async endDemo(): Promise<{ code: number | null; output: string }> {
    if (this.#demo === null) return { code: null, output: "" }
    const { child, output } = this.#demo
    await end(child, "SIGINT")
    return { code: child.exitCode, output: await output }
  }

  async close(): Promise<void> {
    await this.endDemo()
    // The services that the bus has started end with it.
    for (const program of this.#programs.toReversed()) await end(program, "SIGTERM")
    await rm(this.home, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 })
  }

  /** There is no window manager, so the window has to be given the focus. */
  #xdotool(title: string, ...commands: readonly string[]): Promise<void> {
    const search = ["search", "--onlyvisible", "--name", `^${title}$`]
    return this.run("xdotool", ...search, "windowfocus", "--sync", ...commands)
  }

  #spawn(program: string, args: readonly string[]): ChildProcess & { stdout: Readable } {
    const child = spawn(program, args, { env: this.#env, stdio: ["pipe", "pipe", "ignore"] })
    this.#programs.push(child)
    return child
  }

  /**
   * A window that changes while it is read may lack some of its elements, or all of them. So a read
   * counts only if the one before it has found the same layout.
   */
  async #until<T>(
    title: string,
    what: RegExp | string,
    find: (elements: readonly Element[]) => T | undefined,
  ): Promise<T> {
    const endsAtMs = performance.now() + PATIENCE_MS
    let elements: readonly Element[] = []
    while (performance.now() < endsAtMs && this.#demo?.child.exitCode === null) {
      const before = elements
      elements = (JSON.parse(await this.#read(title)) as readonly Element[] | null) ?? []
      const found = elements.length > 0 ? find(elements) : undefined
      if (found === undefined) await pause(LOOK_MS)
      else if (layoutOf(before) === layoutOf(elements)) return found
    }
    throw new Error(`${title} never showed ${what}, but:\n${textOf(elements)}`)
  }
}

function textOf(elements: readonly Element[]): string {
  return elements.map((element) => element.text).join("\n")
}

/** Leaves out what a countdown changes each second: the texts and their horizontal extent. */
function layoutOf(elements: readonly Element[]): string {
  return elements.map(({ role, y }) => `${role} ${y}`).join()
}

function findButton(all: readonly Element[], label: string, after?: string): Element | undefined {
  return all.find((button, at) => {
    if (button.role !== "push button" || button.text !== label) return false
    const isBeside = ({ height, y }: Element): boolean =>
      y < button.y + button.height && button.y < y + height
    return (
      after === undefined ||
      all.slice(0, at).some((one) => one.text.startsWith(after) && isBeside(one))
    )
  })
}

/** @returns a function that reads the next line. */
function linesOf(input: Readable): () => Promise<string> {
  const lines = createInterface({ input })[Symbol.asyncIterator]()
  return async () => {
    const line = await lines.next()
    if (line.done === true) throw new Error("a program of the display has ended")
    return line.value
  }
}

async function end(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  child.kill(signal)
  await once(child, "exit")
}
