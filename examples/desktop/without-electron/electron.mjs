/**
 * Imitates the parts of a packaged Electron that `../electron` uses, for machines without Electron.
 * What the user does and sees is sent over the channel to the process that started this one,
 * `main.mjs`.
 *
 * `electron.mjs EXECUTABLE ...ARGS` always starts the application, even if the arguments name
 * another file, because none of Electron's fuses is on.
 */

import { EventEmitter } from "node:events"
import { appendFileSync } from "node:fs"
import { registerHooks } from "node:module"
import { join } from "node:path"

export { safeStorage } from "./safe-storage.mjs"

const [, , executable, ...args] = process.argv
const tell = (what, value) => process.send?.({ [what]: value })

class App extends EventEmitter {
  #ready = Promise.withResolvers()
  requestSingleInstanceLock = () => true
  whenReady = () => this.#ready.promise
  getPath = () => process.env["EXAMPLE_DATA"]
  getAppPath = () => join(import.meta.dirname, "../electron")
  resolveProxy = async () => "DIRECT"
  exit = () => process.exit()
  open = () => this.#ready.resolve()
  quit() {
    let isPrevented = false
    this.emit("before-quit", { preventDefault: () => (isPrevented = true) })
    if (!isPrevented) this.exit()
  }
}

export const app = new App()
export const powerMonitor = new EventEmitter()
export const autoUpdater = Object.assign(new EventEmitter(), { quitAndInstall: () => app.quit() })
export const ipcMain = new EventEmitter()
export const shell = { openExternal: async (url) => tell("opened", url) }
export class BrowserWindow extends EventEmitter {
  show = () => tell("raised", true)
  webContents = Object.assign(new EventEmitter(), { send: tell })
  isDestroyed = () => false
  loadFile = async () => appendFileSync(`${executable}.windows`, "1")
}

process.on("message", ({ downloaded, power, quit, second, sent }) => {
  if (sent !== undefined) ipcMain.emit(sent[0], {}, ...sent.slice(1))
  if (power !== undefined) powerMonitor.emit(power, { preventDefault() {} })
  if (second) app.emit("second-instance")
  if (downloaded) autoUpdater.emit("update-downloaded")
  if (quit) app.quit()
})

// The application must get the module that this file exports, so both imports must load the same
// copy.
registerHooks({
  resolve: (name, context, next) => next(name === "electron" ? import.meta.url : name, context),
})
Object.defineProperty(process.versions, "electron", { value: "41.0.0" })
Object.assign(process, { type: "browser", execPath: executable, argv: [executable, ...args] })
void import("../electron/entry.mjs").then(app.open)
