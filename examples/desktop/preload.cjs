/** What the page may ask the main process to do. The page never gets a token. */

const { contextBridge, ipcRenderer } = require("electron")

contextBridge.exposeInMainWorld("account", {
  login: () => ipcRenderer.invoke("login"),
  standbyLogin: () => ipcRenderer.invoke("standby-login"),
  logout: () => ipcRenderer.invoke("logout"),
  onStatus: (listener) => ipcRenderer.on("status", (_, status) => listener(status)),
})
