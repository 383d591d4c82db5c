/**
 * The main process of an Electron application that logs in, shows its state, sleeps, quits and
 * updates.
 */

import { join } from "node:path"

import { app, autoUpdater, BrowserWindow, ipcMain, powerMonitor, shell } from "electron"
import { describeError, describeStage, openSession } from "quorate"

// If the application is started a second time, the first one shows its window. Don't use `await` at
// the top level, because Electron is only ready after this file has run to its end.
if (app.requestSingleInstanceLock()) void app.whenReady().then(start)
else app.exit()

async function start() {
  const window = new BrowserWindow({
    width: 480,
    height: 360,
    webPreferences: { preload: join(import.meta.dirname, "preload.cjs") },
  })
  await window.loadFile(join(import.meta.dirname, "window.html"))
  const show = ({ action, button, detail, title, warning }) => {
    const text = [title, detail, action].filter(Boolean).join(" · ")
    window.webContents.send("status", { text, button, warning })
  }

  const session = await openSession({
    profile: join(app.getPath("userData"), "login"),
    provider: {
      issuer: process.env["EXAMPLE_ISSUER"] ?? "https://login.example.com",
      clientId: "quorate-public",
    },
  }).catch((error) => show(describeError(error)))
  if (session === undefined) return

  const showStatus = () => {
    const status = session.status()
    const described = describeStage(status)
    // Users with a working login don't need to see anything about refreshes.
    show(
      described.silent
        ? { title: `Logged in (generation ${status.generation})`, detail: null, action: null }
        : described,
    )
  }
  session.subscribe(showStatus)
  showStatus()

  const logIn = (options) =>
    session
      .login({ ...options, openBrowser: (url) => shell.openExternal(url) })
      // The result is a token, which the page must not get.
      .then(() => {})
      .catch((error) => show({ ...describeStage(session.status()), ...describeError(error) }))
  ipcMain.handle("login", () => logIn({}))
  // The page shows this button when `describeStage` asks for it, once a request has failed without a quorum
  // or a token.
  ipcMain.handle("standby-login", () => logIn({ standby: true }))
  ipcMain.handle("logout", () => session.logout({ revoke: true }))
  powerMonitor.on("suspend", () => void session.suspend())
  powerMonitor.on("resume", () => session.resume())

  // If a refresh is in progress, the refresh worker finishes it without the application. See
  // `entry.mjs`.
  let isClosed = false
  const close = async () => {
    await session.close()
    isClosed = true
  }
  app.on("window-all-closed", () => app.quit())
  app.on("before-quit", (event) => {
    if (isClosed) return
    event.preventDefault()
    void close().finally(() => app.quit())
  })
  // The installer may kill all processes that are still running.
  autoUpdater.on(
    "update-downloaded",
    () => void close().finally(() => autoUpdater.quitAndInstall()),
  )
}
