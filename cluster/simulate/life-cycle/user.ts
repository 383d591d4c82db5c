/**
 * The user of two or three computers. The user knows only what `describeStage`, `describeError` and
 * `describeDevices` show, and confirms every warning. Besides their buttons, the application has
 * commands to link, to sign out, to log out, and to change the account.
 */

import type { StageAction } from "../../../src/core/status/actions.ts"
import type { Session, Token } from "../../../src/session/contracts/types.ts"
import { progress } from "../days/grades.ts"
import { type Computer, type Outcome, PATIENCE_MS } from "./computer.ts"
import { Judge, Violation } from "./judge.ts"
import { API } from "./provider.ts"
import type { Surroundings } from "./surroundings.ts"

/** The time between two steps. */
export const PAUSE_MS = 30_000
/** How often the user repeats a command, or follows an error's button. */
const TRIES = 3
const LOGIN = { way: "device", progress: () => {} } as const

interface SeenButton {
  readonly action: StageAction
  /** How many logins there had been when it was last shown. */
  readonly grants: number
}

export class User {
  readonly around: Surroundings
  readonly computers: readonly Computer[]
  readonly judge: Judge
  /** The buttons pressed and the links tried so far. */
  presses = 0
  readonly #note: (line: string) => void
  readonly #seen = new Map<Computer, Map<string, SeenButton>>()

  constructor(around: Surroundings, computers: readonly Computer[], note: (line: string) => void) {
    this.around = around
    this.computers = computers
    this.judge = new Judge(around, computers)
    this.#note = note
  }

  get #areAllOnline(): boolean {
    return this.computers.every(({ machine }) => machine.isOnline)
  }

  /** Opens the application if necessary, and waits for the call. */
  async call<T>(
    computer: Computer,
    what: string,
    call: (session: Session) => Promise<T>,
  ): Promise<Outcome<T>> {
    await computer.open()
    const outcome = await computer.finish(computer.begin(call))
    const said =
      outcome.type === "failed" ? `: ${outcome.shown.text} (${String(outcome.error)})` : ""
    this.#note(`${computer.name} ${what}: ${outcome.type}${said}`)
    if (outcome.type === "hangs")
      throw new Violation(progress(`rule 6: ${what} on ${computer.name} takes ${PATIENCE_MS} ms`))
    if (outcome.type === "failed") {
      this.judge.shown(computer, outcome.shown, this.#areAllOnline)
      this.#remember(computer, outcome.shown.actions)
    }
    this.judge.check()
    return outcome
  }

  /** Lets some time pass, and then looks at each window. */
  async pause(ms: number = PAUSE_MS): Promise<void> {
    await this.around.runFor(ms)
    for (const computer of this.computers.filter(({ isOpen }) => isOpen)) {
      const { banner, buttons, devices } = computer.screen
      const texts = [banner.title, banner.text, banner.advice?.text].filter(Boolean).join(". ")
      const lists = [buttons.map(({ label }) => label), devices.map(({ name }) => name)]
      this.#note(`${computer.name} shows "${texts}" [${lists.join("] [")}]`)
      this.judge.shown(computer, banner, this.#areAllOnline)
      this.#remember(computer, [...buttons, ...devices.flatMap(({ actions }) => actions)])
    }
    this.judge.check()
  }

  #remember(computer: Computer, actions: readonly StageAction[]): void {
    const seen = this.#seen.get(computer) ?? new Map<string, SeenButton>()
    this.#seen.set(computer, seen)
    for (const action of actions) {
      seen.delete(JSON.stringify(action))
      seen.set(JSON.stringify(action), { action, grants: this.around.provider.grants })
    }
  }

  /** The buttons that the computer once showed, and shows no more. The newest is first. */
  oldButtons(computer: Computer): readonly StageAction[] {
    const { buttons, devices } = computer.screen
    const shown = [...buttons, ...devices.flatMap(({ actions }) => actions)]
    const seen = new Map(this.#seen.get(computer))
    for (const action of shown) seen.delete(JSON.stringify(action))
    return [...seen.values()].map(({ action }) => action).toReversed()
  }

  async press(computer: Computer, action: StageAction, ticket?: string): Promise<Outcome> {
    const { judge } = this
    const { buttons } = computer.screen
    this.#remember(computer, buttons)
    const { grants = Infinity } = this.#seen.get(computer)?.get(JSON.stringify(action)) ?? {}
    this.presses += 1
    if (action.type === "login" || action.type === "join") judge.signsIn(computer)
    const pressed = judge.presses(computer, action, grants)
    const what = `presses "${action.label}"${action.warning === undefined ? "" : ` (${action.warning})`}`
    const outcome = await this.call(computer, what, (session) =>
      session.perform(action, { ...LOGIN, ticket }),
    )
    pressed(outcome)
    if (outcome.type === "done" && signsOut(action)) await judge.signedOut(computer)
    return outcome
  }

  /** With the banner's button, or else with the command that changes the account. */
  async logIn(computer: Computer, account: string): Promise<Outcome> {
    await computer.open()
    this.around.provider.account = account
    const button = computer.screen.buttons.find(({ type }) => type === "login")
    if (button !== undefined) return this.press(computer, button)
    this.judge.signsIn(computer)
    this.judge.mayNeedLogin = true
    return this.call(computer, "logs in", (session) => session.login(LOGIN))
  }

  /** Begins a login that the user doesn't wait for. */
  beginLogin(computer: Computer): Promise<Outcome> {
    this.judge.signsIn(computer)
    this.judge.mayNeedLogin = true
    return computer.begin((session) => session.login(LOGIN))
  }

  /** @param first the button to join with, if not the one that is shown now. */
  async link(inviter: Computer, joiner: Computer, first?: StageAction): Promise<Outcome> {
    const invited = await this.call(inviter, "makes a ticket", (session) => session.invite())
    if (invited.type !== "done") return invited
    const { ticket } = invited.value
    // The inviter shares any login that the new computer makes.
    this.judge.signsIn(inviter)
    await joiner.open()
    let outcome = await this.#join(joiner, ticket, first)
    for (let tries = 1; outcome.type === "failed" && !first && tries < TRIES; tries += 1) {
      const button = outcome.shown.actions.find(({ type }) => type === "join")
      if (button === undefined) break
      outcome = await this.press(joiner, button, ticket)
    }
    if (outcome.type !== "failed") this.judge.linked(inviter, joiner)
    // The inviter goes on for a while with a computer that was killed.
    if (outcome.type === "killed") await this.around.runFor(PAUSE_MS)
    if (outcome.type !== "done" && inviter.isOpen)
      await this.call(inviter, "withdraws", () => invited.value.withdraw())
    return outcome
  }

  #join(joiner: Computer, ticket: string, given?: StageAction): Promise<Outcome> {
    const button = given ?? joiner.screen.buttons.find(({ type }) => type === "join")
    if (button !== undefined) return this.press(joiner, button, ticket)
    this.presses += 1
    this.judge.signsIn(joiner)
    return this.call(joiner, "joins", (session) => session.join(ticket))
  }

  /** The user insists, with the error's button or after a pause. @returns false after a kill. */
  async signOut(computer: Computer): Promise<boolean> {
    await computer.open()
    this.judge.signsOut(computer)
    for (let tries = 1; ; tries += 1) {
      this.presses += 1
      let outcome = await this.call<unknown>(computer, "signs out", (session) => session.signOut())
      if (outcome.type === "done") await this.judge.signedOut(computer)
      const button = outcome.type === "failed" && outcome.shown.actions.find(signsOut)
      if (button) outcome = await this.press(computer, button)
      if (outcome.type !== "failed") return outcome.type === "done"
      const wrong = `rule 3: ${computer.name} can't sign out: ${outcome.shown.text}`
      if (tries === TRIES) throw new Violation(progress(wrong))
      await this.around.runFor(PAUSE_MS)
    }
  }

  async quit(computer: Computer): Promise<void> {
    if (!computer.isOpen) return
    const { type } = await computer.finish(computer.begin((session) => session.close()))
    if (type !== "done") throw new Violation(progress(`rule 6: closing ${computer.name} ${type}`))
    computer.kill()
  }

  /** Forces a refresh. @returns the grant if this has brought a new, working token, or else null. */
  async refresh(computer: Computer): Promise<{ grant: number | null; outcome: Outcome }> {
    const { provider } = this.around
    const { refreshes } = provider.server.counts
    const force = (): Promise<Outcome<Token>> =>
      this.call(computer, "refreshes", (session) => session.getToken({ mode: "force" }))
    const hasRefreshed = (): boolean => provider.server.counts.refreshes > refreshes
    let outcome = await force()
    // The first call may only have brought the newer token of another computer.
    if (outcome.type === "done" && !hasRefreshed()) outcome = await force()
    const token = outcome.type === "done" && hasRefreshed() ? outcome.value : null
    return { grant: token && provider.liveGrantOf(token.accessToken), outcome }
  }

  sendRequest(computer: Computer): Promise<Outcome> {
    const url = `${API}/${this.around.provider.requests.size}`
    return this.call(computer, "sends a request", (session) =>
      session.fetch(url, { method: "POST", body: "data" }),
    )
  }
}

function signsOut({ label }: StageAction): boolean {
  return /sign(?:ing)? out/i.test(label)
}
