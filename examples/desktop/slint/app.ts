/**
 * The application: one Slint window. `demo/main.ts` runs it three times, each with its own profile.
 * A real application has its settings built in, and needs none of the messages to the demo.
 */

import { isDeepStrictEqual } from "node:util"

import { present, type Presenter } from "../presenter.ts"
import { nameOf, type View } from "../view.ts"
import type { FromApp, Settings, ToApp } from "./demo/device.ts"
import { createWindow } from "./toolkit.ts"

const { api, name, position, profile, provider } = JSON.parse(process.argv[2] ?? "") as Settings
const tellDemo = (message: FromApp): void => void process.send?.(message, () => {})

const main = createWindow<{
  view: Omit<View, "token">
  token: View["token"]
  act: Presenter["act"]
}>("app.slint")
let drawn: unknown = null
const { account, act } = present(
  name,
  {
    session: {
      profile,
      provider,
      origins: [new URL(api).origin],
      // The demo leaves nothing in your keychain, and stays on this machine.
      key: "file",
      cluster: { listen: ["127.0.0.1:0"] },
    },
    api,
    openBrowser: (url) => tellDemo({ url }),
  },
  ({ token, ...view }, history) => {
    main.token = token
    // The countdown alone must not make a screen reader start again.
    if (isDeepStrictEqual(drawn, [view, account.state])) return
    drawn = [view, account.state]
    main.view = view
    const { running, ...state } = account.state
    const [task, refreshedBy] = [running && nameOf(running), history?.refreshedBy ?? null]
    tellDemo({ state: { ...state, task, refreshedBy } })
  },
)
main.act = act
main.window.logicalPosition = position

process.on("message", ({ task, value }: ToApp) => {
  act(task)
  if (task === "join") act("confirm", value)
})
for (const end of ["disconnect", "SIGINT"]) process.on(end, () => main.window.hide())

// Stands in for an application's background work, because an unused login isn't refreshed. The
// banner says why there is no token.
setInterval(() => void account.session?.getToken().catch(() => {}), 5_000)

act("open")
await main.run()
await account.close()
process.exit()
