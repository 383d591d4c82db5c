/** What the page may ask the main process to do. The page never gets a token. */

const { contextBridge, ipcRenderer } = require("electron")

contextBridge.exposeInMainWorld("account", {
  act: (action, value) => ipcRenderer.send("act", action, value),
  onView: (listener) => void ipcRenderer.on("view", (_, view) => listener(view)),
})
