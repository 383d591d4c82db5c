/**
 * All states in which the model can be after the events so far. Decides which steps of the model
 * fit an event. `trace.ts` knows what each event means.
 */

import { Moment, type Setting } from "./moment.ts"
import { exactKey } from "./state-keys.ts"
import { allSteps } from "./protocol.ts"
import { describeState } from "./replies.ts"
import { hasSecondUse, start, type State } from "./state.ts"

type Check = (to: State, from: State) => boolean
const ANY: Check = () => true

/** With more possible states than this, the trace says too little to be worth following. */
const STATES_MAX = 2_000

/** Thrown if the run did something that no path of the model does. */
export class Forbidden extends Error {
  override readonly name: string = "Forbidden"
}

export class PossibleStates {
  states: readonly State[]
  /** The highest number of states that were possible at the same time. */
  most = 1
  /** The events so far, to explain why a run is forbidden. */
  readonly pastEvents: string[] = []
  readonly #setting: Setting

  constructor(setting: Setting) {
    this.#setting = setting
    const state = start(setting.bounds)
    state.base = { ...state.base, head: 0, epoch: 0, family: 0 }
    state.server = {
      parent: [0],
      family: [0],
      generation: [0],
      current: [0],
      revoked: [0],
      used: [0],
      window: [0],
      key: [0],
    }
    Object.assign(state, { posts: [0], twice: [0], logouts: [0] })
    for (const member of state.members) member.up = 0
    this.states = [state]
  }

  /**
   * Returns the states that the model reaches from its current ones by a step with one of these
   * labels.
   */
  after(labels: readonly (string | RegExp)[], check: Check = ANY): State[] {
    const wanted = (label: string): boolean =>
      labels.some((each) => (typeof each === "string" ? each === label : each.test(label)))
    return this.states.flatMap((state) =>
      allSteps(new Moment(this.#setting, state, wanted)).flatMap(({ to }) =>
        check(to, state) ? [to] : [],
      ),
    )
  }

  /** Sets the possible states, without repetitions. */
  setStates(states: readonly State[], why: string): void {
    const { rules } = this.#setting
    const kept = new Map<string, State>()
    for (const state of states) {
      if (states.length === 1 || !kept.has(exactKey(state))) kept.set(exactKey(state), state)
    }
    if (kept.size === 0) throw this.forbidden(why)
    if (kept.size > STATES_MAX) throw this.forbidden("too many ways: the trace says too little")
    const lawful = [...kept.values()].filter(
      (state) => rules.policy !== "strict" || !hasSecondUse(state),
    )
    if (lawful.length === 0) throw this.forbidden("a token was sent twice")
    this.states = lawful
    this.most = Math.max(this.most, lawful.length)
  }

  step(labels: readonly (string | RegExp)[], check: Check = ANY): void {
    const said = labels.map((each) => (typeof each === "string" ? each : each.source))
    this.setStates(this.after(labels, check), `no state has the step "${said.join('" or "')}"`)
  }

  /**
   * Leaves states unchanged in which there is nothing to do. All others must be able to make the
   * step.
   */
  stepUnless(idle: (state: State) => boolean, labels: readonly (string | RegExp)[]): void {
    const said = labels.map((each) => (typeof each === "string" ? each : each.source))
    const next = [...this.states.filter(idle), ...this.after(labels)]
    this.setStates(next, `no state has the step "${said.join('" or "')}"`)
  }

  /** Changes every state because of a fact that isn't a step. */
  edit(change: (state: State) => void): void {
    for (const state of this.states) change(state)
    this.setStates(this.states, "")
  }

  forbidden(why: string): Forbidden {
    const states = this.states.slice(0, 3).map((state) => describeState(this.#setting, state))
    const before = this.pastEvents.slice(-25)
    return new Forbidden([...before, `FORBIDDEN: ${why}`, ...states].join("\n"))
  }
}
