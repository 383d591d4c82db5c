/**
 * Connects an account to a window: turns the window's clicks into tasks, and states into views. It
 * also makes the application's API call.
 */

import { describeError } from "quorate"

import { Account, type AccountOptions, type Task } from "./account.ts"
import { historyAfter, type TokenHistory } from "./token-view.ts"
import { asksFirst, type Call, taskOf, type View, viewOf } from "./view.ts"

export interface PresenterOptions extends Omit<AccountOptions, "changed"> {
  /** The URL that the button "Call the API" requests with the access token. */
  readonly api: string
}

export interface Presenter {
  readonly account: Account
  /** Takes the `action` and `value` of a button, and ignores any other. `open` opens the session. */
  readonly act: (action: string, value?: string) => void
  readonly redraw: () => void
}

const CALL_TIMEOUT_MS = 8_000

export function present(
  device: string,
  { api, ...options }: PresenterOptions,
  draw: (view: View, history: TokenHistory | null) => void,
): Presenter {
  let question: Task | null = null
  let call: Call = null
  let history: TokenHistory | null = null
  const account = new Account({
    ...options,
    session: { ...options.session, name: device },
    changed({ status }) {
      history = status && historyAfter(history, status, Date.now())
      redraw()
    },
  })
  // For the countdown.
  setInterval(() => history !== null && redraw(), 1_000).unref()

  function redraw(): void {
    draw(viewOf({ ...account.state, call, device, history, nowMs: Date.now(), question }), history)
  }

  function act(action: string, value = ""): void {
    const asked = question
    question = null
    const task = taskOf(action, value, account.state)
    if (action === "call") void callApi()
    else if (action === "cancel") account.cancel()
    else if (action === "confirm" && asked !== null) void account.run(asked, value.trim())
    else if (task !== undefined && asksFirst(task)) question = task
    else if (task !== undefined) void account.run(task)
    redraw()
  }

  async function callApi(): Promise<void> {
    if (account.session === null || call === "waiting") return
    call = "waiting"
    try {
      const signal = AbortSignal.timeout(CALL_TIMEOUT_MS)
      const response = await account.session.fetch(api, { signal })
      void response.body?.cancel().catch(() => {})
      call = { atMs: Date.now(), outcome: response.status }
    } catch (error) {
      call = { atMs: Date.now(), outcome: describeError(error) }
    }
    redraw()
  }
  return { account, act, redraw }
}
