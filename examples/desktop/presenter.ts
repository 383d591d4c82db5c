/**
 * Connects an account to a window: turns the window's actions into tasks, and states into views.
 */

import type { ClusterStatus } from "quorate"

import { Account, type AccountOptions, type Task } from "./account.ts"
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
  draw: (view: View) => void,
): Presenter {
  let question: Question | null = null
  let refreshedBy: string | null = null
  let before: ClusterStatus | null = null
  const redraw = (): void => draw(viewOf({ ...account.state, device, question, refreshedBy }))
  const session = { ...options.session, name: device }
  const account = new Account({ ...options, session }, ({ status }) => {
    if (status?.generation !== before?.generation) refreshedBy = refresherBetween(before, status)
    before = status
    redraw()
  })

  function act(action: Action, value = ""): void {
    if (action === "join" && value.trim() === "") return
    const [, asked] = action.split("ask-")
    question = asked === undefined ? null : { task: asked as Question["task"], value }
    if (question !== null) redraw()
    else if (action === "call") void account.callApi()
    else if (action === "cancel") account.cancel()
    else account.run(action as Task, value.trim())
  }
  return { account, act, redraw }
}

/** The status names a device only while it refreshes. */
function refresherBetween(
  before: ClusterStatus | null,
  after: ClusterStatus | null,
): string | null {
  if (before === null || after === null) return null
  const isNext = after.epoch === before.epoch && after.generation === before.generation + 1
  return isNext && after.standby !== "active" ? before.holder : null
}
