/**
 * Connects an account to a window: turns the window's actions into tasks, and states into views.
 */

import { Account, type AccountOptions, type Task } from "./account.ts"
import { historyAfter, type TokenHistory } from "./token-view.ts"
import { type Action, type Question, type View, viewOf } from "./view.ts"

export interface Presenter {
  readonly account: Account
  /** What a button does. `open` opens the session. */
  readonly act: (action: Action, value?: string) => void
  readonly redraw: () => void
}

export function present(
  device: string,
  options: AccountOptions,
  draw: (view: View, history: TokenHistory | null) => void,
): Presenter {
  let question: Question | null = null
  let history: TokenHistory | null = null
  const session = { ...options.session, name: device }
  const account = new Account({ ...options, session }, ({ status }) => {
    history = status && historyAfter(history, status, Date.now())
    redraw()
  })
  // For the countdown.
  setInterval(() => history !== null && redraw(), 1_000).unref()

  function redraw(): void {
    const view = viewOf({ ...account.state, device, history, nowMs: Date.now(), question })
    if (view.dialog.title === "") question = null
    draw(view, history)
  }

  function act(action: Action, value = ""): void {
    if (action === "join" && value.trim() === "") return
    const [, asked] = action.split("ask-")
    question = asked === undefined ? null : { task: asked as Task, value }
    if (question !== null) redraw()
    else if (action === "call") void account.callApi()
    else if (action === "cancel") account.cancel()
    else account.run(action as Task, value.trim())
  }
  return { account, act, redraw }
}
