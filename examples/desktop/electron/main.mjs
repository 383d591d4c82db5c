/**
 * The main process of an Electron application. It connects `../account.ts` to a page, and to the
 * events for sleep, quitting, shutdown and updates.
 */

import { hostname } from "node:os"
import { join } from "node:path"

import {
  app,
  autoUpdater,
  BrowserWindow,
  ipcMain,
  powerMonitor,
  safeStorage,
  shell,
} from "electron"
import { safeStorageKey } from "quorate/electron"

import { present } from "../presenter.ts"
import { useSystemProxy } from "./system-proxy.mjs"

/** The default is the test server that the README starts. */
const ISSUER = process.env["EXAMPLE_ISSUER"] ?? "http://127.0.0.1:8765"

// If the application is started a second time, the first one shows its window. Don't use `await` at
// the top level, because Electron is only ready after this file has run to its end.
if (app.requestSingleInstanceLock()) void app.whenReady().then(start)
else app.exit()

async function start() {
  const window = new BrowserWindow({
    width: 380,
    height: 540,
    useContentSize: true,
    minWidth: 340,
    autoHideMenuBar: true,
    webPreferences: { preload: join(app.getAppPath(), "preload.cjs") },
  })
  // Opening a session keeps this thread busy for a moment, so show the page first.
  await window.loadFile("page.html")
  await useSystemProxy(ISSUER)

  const { account, act, redraw } = present(
    hostname().slice(0, 64),
    {
      session: {
        profile: join(process.env["SNAP_USER_COMMON"] ?? app.getPath("userData"), "login"),
        key: safeStorageKey(safeStorage),
        provider: { issuer: ISSUER, clientId: "quorate-public" },
        origins: [ISSUER],
      },
      api: `${ISSUER}/me`,
      openBrowser: (url) => shell.openExternal(url),
    },
    (view) => {
      // A failure changes the view, and may mean that this is another network.
      void useSystemProxy(ISSUER)
      if (!window.isDestroyed()) window.webContents.send("view", view)
    },
  )
  ipcMain.on("act", (_, action, value) => {
    if (typeof action === "string" && typeof value === "string") act(action, value)
  })
  // The user may reload the page.
  window.webContents.on("did-finish-load", redraw)
  powerMonitor.on("suspend", () => void account.session?.suspend())
  powerMonitor.on("resume", () => account.session?.resume())
  act("open")
  closeBeforeExit(account, window)
}

/** `close()` finishes a refresh in progress. After a crash, the processes of `entry.mjs` do. */
function closeBeforeExit(account, window) {
  let closing = null
  let isClosed = false
  let isRestarting = false
  const close = () => (closing ??= account.close().finally(() => (isClosed = true)))
  const quit = (event) => {
    if (isClosed) return
    event.preventDefault()
    void close().finally(() => app.quit())
  }
  app.on("window-all-closed", () => app.quit())
  app.on("before-quit", quit)
  // A shutdown may come without `before-quit`. Linux waits only if this isn't the first listener of
  // `powerMonitor`.
  powerMonitor.on("shutdown", quit)
  window.on("query-session-end", quit)
  // The installer may kill all processes that are still running.
  autoUpdater.on(
    "update-downloaded",
    () => void close().finally(() => autoUpdater.quitAndInstall()),
  )
  app.on("second-instance", () => {
    if (closing === null) return window.show()
    // The second instance has already given way to this one, which is about to exit.
    if (!isRestarting) app.relaunch()
    isRestarting = true
  })
}
