/**
 * Checks a run of the real code against the model. Each event of the run must be a step that the
 * model can make. If several steps are possible, all resulting states are kept (subset
 * construction). If no state is left, the run did something that the model forbids.
 *
 * The steps are the model's own, found by their labels. The model can't see everything, such as
 * which members are connected or when a snapshot is written. Such facts are either left open
 * (`connections: "unseen"`) or come with the event.
 */

import type { ApplyResult, LogEntry } from "../../src/core/refresh/types.ts"
import type { Reply, TraceEvent } from "./events.ts"
import { compact, descends, foldTo } from "./compact.ts"
import { accept, type Entry, type View, words } from "./log.ts"
import { Dictionary } from "./dictionary.ts"
import { Moment, type Setting } from "./moment.ts"
import { at, copy, type Journal, PHASE, REPLY, type State } from "./state.ts"
import { isReply } from "./replies.ts"
import { describeEvent } from "./event-text.ts"
import { PossibleStates } from "./possible-states.ts"

type Event<T extends TraceEvent["type"]> = Extract<TraceEvent, { type: T }>

export class Follower {
  readonly #setting: Setting
  readonly #ways: PossibleStates
  readonly #words: Dictionary
  /**
   * The indices of the entries that had an effect, in order, and of all entries that a member has
   * applied.
   */
  readonly #effects: number[] = []
  readonly #applied = new Set<number>()
  /** The server's reply to each member's refresh worker, and how that request ended. */
  readonly #replies = new Map<number, Reply | "silent">()
  /** Members whose newest response is only in memory. */
  readonly #unrecorded = new Set<number>()
  /** Answers that were only in memory when their application died. */
  readonly #lost = new Map<number, Pick<Journal, "answer" | "pair">>()

  /** @param members - the IDs, in the order in which the genesis lists them. */
  constructor(setting: Setting, members: readonly string[]) {
    this.#setting = setting
    this.#words = new Dictionary(members)
    this.#ways = new PossibleStates(setting)
  }

  /** The highest number of states that were possible at the same time. */
  get ways(): number {
    return this.#ways.most
  }

  /** @throws Forbidden if no state of the model allows the event. */
  take(event: TraceEvent): void {
    this.#ways.pastEvents.push(describeEvent(event))
    this.#take(event)
  }

  #take(event: TraceEvent): void {
    switch (event.type) {
      case "minted":
        return this.#words.mint(event.token)
      case "started":
        this.#snapshot(event.member, event.snapshotIndex)
        return this.#ways.step([`m${event.member} restarts`])
      case "crashed":
        return this.#crashed(event)
      case "snapshot":
        return this.#snapshot(event.member, event.index)
      case "proposed":
        return this.#proposed(event.member, event.id, event.entry)
      case "applied":
        return this.#appliedBy(event)
      case "ordered":
        return this.#order(event)
      case "row":
        return this.#row(event)
      case "forgotten":
        return this.#forget(event.member, event.row === "claimed" ? { lock: 0, token: 0 } : {})
      case "gone":
        return this.#gone(event)
      case "arrived":
        return this.#arrived(event)
      case "ended":
        return this.#ended(event)
      default:
        return event satisfies never
    }
  }

  // -- members and disks ------------------------------------------------------------------------

  #crashed({ member }: Event<"crashed">): void {
    if (this.#unrecorded.delete(member)) {
      const { answer, pair } = at(at(this.#ways.states, 0).members, member).journal
      this.#lost.set(member, { answer, pair })
      this.#forget(member)
    }
    // The member's last order may have reached the refresh worker. The event for that comes later.
    const orders = new RegExp(`^m${member} has token \\d+ sent`)
    this.#ways.states = [...this.#ways.states, ...this.#ways.after([orders])]
    this.#ways.step([`the application of m${member} crashes`])
  }

  #forget(member: number, more: Partial<Journal> = {}): void {
    this.#ways.edit((state) => {
      Object.assign(at(state.members, member).journal, { answer: 0, pair: 0, ...more })
    })
  }

  /** A request that was sent long ago doesn't arrive any more. */
  #gone({ token }: Event<"gone">): void {
    const gone = this.#words.token(token)
    this.#ways.edit((state) => {
      state.late = state.late.filter((each) => each.token !== gone)
    })
  }

  /** Returns the entry's place in the log of a state, whose first entries may already be folded. */
  #place(state: State, index: number): number {
    const known = this.#effects.filter((each) => each <= index).length
    return Math.max(0, known - (this.#effects.length - state.log.length))
  }

  #snapshot(member: number, index: number): void {
    this.#ways.edit((state) => {
      const place = this.#place(state, index)
      const { saved, applied } = at(state.members, member)
      Object.assign(at(state.members, member), {
        saved: Math.max(saved, place),
        applied: Math.max(applied, place),
      })
      compact(state, this.#setting.rules)
    })
  }

  // -- the log ----------------------------------------------------------------------------------

  #proposed(member: number, id: string, entry: LogEntry): void {
    if (entry.type === "login") this.#login(member, entry.pair.lineage)
    const named = this.#words.entry(entry, id)
    if (named === null || named.type === "remove") return
    if (named.type === "lock") return this.#asksFor(member, id, named)
    if (named.type === "doubt") this.#doubts(member, named)
    const who = named.type === "logout" ? `the user at m${member}` : `m${member}`
    const same = words(named)
    const label = `${who} proposes ${same}, delayed`
    const idle = this.#ways.states.filter(
      (state) =>
        state.delayed.some((each) => words(each) === same) || this.#isPast(state, member, named),
    )
    const next = [...idle, ...this.#ways.after([label])]
    const late = next.length > 0 ? next : this.#earlier(member, label)
    this.#ways.setStates(late, `no state has the step "${label}"`)
  }

  /**
   * The event of a proposal comes when it reaches the leader. The member may have applied more
   * entries since it made the proposal.
   */
  #earlier(member: number, label: string | RegExp): readonly State[] {
    const now = this.#ways.states
    const found = now.flatMap((state) => {
      const { applied } = at(state.members, member)
      for (let then = applied - 1; then >= 0; then--) {
        const before = copy(state)
        at(before.members, member).applied = then
        this.#ways.states = [before]
        const next = this.#ways.after([label])
        for (const to of next) at(to.members, member).applied = applied
        if (next.length > 0) return next
      }
      return []
    })
    this.#ways.states = now
    return found
  }

  /** True if the entry repeats an earlier one and has no effect any more. */
  #isPast(state: State, member: number, entry: Entry): boolean {
    const end = foldTo(state, state.log.length, this.#setting.rules)
    if (accept(end, entry, state.server, this.#setting.rules) !== end) return false
    // The report is about a refresh lock that is over. Its holder doesn't know that yet, and the
    // record is gone.
    if (entry.type === "doubt") return end.doubt || end.lock !== entry.lock
    // The login was encrypted for an epoch that another member has ended in the meantime.
    if (entry.type === "login" && entry.epoch < end.epoch) return true
    if (entry.type !== "result" && entry.type !== "login") return false
    const { parent } = state.server
    const { pair } = at(state.members, member).journal
    return (
      descends(state, end.head, entry.token) || (pair !== 0 && parent[entry.token] !== end.head)
    )
  }

  /**
   * A holder without a response may report a doubt. It may do so even if its disk has forgotten
   * that it wanted to ask, because the token then counts as sent.
   */
  #doubts(member: number, named: Extract<Entry, { type: "doubt" }>): void {
    const { lock } = named
    const next = this.#ways.states.filter((state) => {
      // Decide by the log alone. The report may come from an earlier process, while the next one
      // already runs and knows less.
      const view = foldTo(state, state.log.length, this.#setting.rules)
      const { journal } = at(state.members, member)
      if (view.lock !== lock || view.holder !== member) return true
      if (journal.lock === lock && journal.answer !== 0 && journal.answer !== REPLY.later)
        return false
      Object.assign(journal, { lock, token: view.head, answer: 0 })
      if (!state.delayed.some((each) => words(each) === words(named))) state.delayed.push(named)
      return true
    })
    this.#ways.setStates(next, `m${member} has the answer of lock ${lock}, and calls it a doubt`)
  }

  #asksFor(member: number, id: string, entry: Extract<Entry, { type: "lock" }>): void {
    const { token, replaces } = entry
    const over = replaces === 0 ? "" : " takes over:"
    const instead = replaces === 0 ? "" : ` instead of lock ${replaces}`
    const label = new RegExp(
      `^m${member}${over} proposes lock \\d+ on token ${token} for m${member}${instead}, delayed$`,
    )
    const next = this.#ways.after([label])
    const late = next.length > 0 ? next : this.#earlier(member, label)
    this.#ways.setStates(late, `no state has the step "${label.source}"`)
    const numbers = this.#ways.states.map(({ delayed }) => {
      const last = delayed.at(-1)
      return last?.type === "lock" ? last.lock : 0
    })
    if (new Set(numbers).size !== 1)
      throw this.#ways.forbidden("the model numbers the lock in two ways")
    this.#words.asks(id, at(numbers, 0))
  }

  /**
   * A login has a token of a new family. If this member made an earlier login that the log never
   * accepted, that one is dropped.
   */
  #login(member: number, lineage: string): void {
    const name = this.#words.nameOf(lineage)
    if (this.#words.knows(name)) return
    this.#ways.edit((state) => void (at(state.members, member).journal.login = 0))
    this.#words.learn(name, at(this.#ways.states, 0).server.parent.length)
    this.#ways.step([`the user logs in at m${member}`])
  }

  #appliedBy({ member, index, id, entry, verdict }: Event<"applied">): void {
    if (!this.#applied.has(index)) {
      this.#applied.add(index)
      this.#committed(index, this.#words.entry(entry, id), entry, verdict)
    }
    if (!this.#effects.includes(index)) return
    // A member that restored a snapshot already knows the entry.
    const isKnown = (state: State): boolean =>
      at(state.members, member).applied >= this.#place(state, index)
    const isNext = (_: State, from: State): boolean =>
      at(from.members, member).applied === this.#place(from, index) - 1
    const next = this.#ways.after([new RegExp(`^m${member} applies `)], isNext)
    this.#ways.setStates(
      [...this.#ways.states.filter(isKnown), ...next],
      "it is not the next entry",
    )
  }

  #committed(index: number, named: Entry | null, entry: LogEntry, verdict: ApplyResult): void {
    if (named === null) return
    const { rules } = this.#setting
    const end = (state: State): View => foldTo(state, state.log.length, rules)
    const takes = (state: State): boolean => {
      const before = end(state)
      return accept(before, named, state.server, rules) !== before
    }
    const again = named.type === "doubt" && this.#ways.states.every((state) => end(state).doubt)
    // The log rejects a refresh lock that begins before the time that the server named. The model's
    // server names no time, so this counts as if the refresh lock was never proposed.
    if (verdict.type === "ignored" && verdict.refusal === "too-early") return
    if (verdict.type === "ignored" || again) {
      const same = this.#ways.states.filter((state) => !takes(state))
      return this.#ways.setStates(same, `the log ignored ${words(named)}, which the model takes`)
    }
    const label =
      named.type === "remove"
        ? `the user removes m${named.member} permanently`
        : `late, there commits ${words(named)}`
    const states = this.#ways.after([label], (_, from) => takes(from))
    // Note the index before the step, because the step may fold the entry at once if no member
    // still has to apply it.
    this.#effects.push(index)
    this.#words.commit(index, entry, named)
    this.#ways.setStates(states, `the log took ${words(named)}, which the model does not`)
  }

  // -- the refresh worker
  // ------------------------------------------------------------------------------

  #order({ member, key, token }: Event<"ordered">): void {
    const name = `m${member} has token ${this.#words.token(token)} sent`
    const lock = this.#words.lock(key.lock)
    this.#replies.delete(member)
    const going = (state: State): boolean => {
      const { worker } = at(state.members, member)
      return worker.phase === PHASE.ready && worker.lock === lock
    }
    const label = key.attempt > 1 ? `${name} again` : name
    // If the application died right after it gave the order, the model may already have made this
    // step.
    const next = [...this.#ways.states.filter(going), ...this.#ways.after([label], going)]
    this.#ways.setStates(next, `no state has the step "${label}" under lock ${lock}`)
  }

  #row(event: Event<"row">): void {
    switch (event.row) {
      case "claimed":
        return this.#ways.step([
          new RegExp(`^the refresh worker of m${event.member} claims and sends`),
        ])
      case "voided":
        return this.#voided(event)
      case "answered":
      case "unheard":
      case "unrecorded":
        return this.#answered(event)
      case "late":
        return this.#late(event.member)
      default:
        return event.row satisfies never
    }
  }

  /** The application died right after the response, but its refresh worker lived on. */
  #late(member: number): void {
    const lost = this.#lost.get(member)
    if (this.#unrecorded.delete(member) || lost === undefined) return
    this.#ways.edit((state) => void Object.assign(at(state.members, member).journal, lost))
  }

  #voided({ member, key }: Event<"row">): void {
    const lock = this.#words.lock(key.lock)
    const label = `m${member} finds no record of lock ${lock}`
    // Fencing off a second request, or a refresh lock that has ended, changes nothing that the
    // model knows.
    const idle = (state: State): boolean => {
      const view = new Moment(this.#setting, state).viewOf(member)
      return key.attempt > 1 || view.lock !== lock || view.holder !== member
    }
    // The row was written by an application that died at the same moment.
    if (this.#ways.states.every(({ members }) => at(members, member).up === 0)) {
      return this.#ways.edit((state) => void (at(state.members, member).journal.fenced = lock))
    }
    this.#ways.stepUnless(idle, [label, `${label} yet`])
  }

  #arrived({ member, token, heard, reply }: Event<"arrived">): void {
    const sent = this.#words.token(token)
    // The window may have closed earlier. That only matters now, and only for this family.
    const isClosed = ({ server }: State): boolean => server.window[at(server.family, sent)] === 0
    const closed = this.#ways.after(["the server's window closes"], isClosed)
    this.#ways.states = [...this.#ways.states, ...closed]
    if (heard) this.#replies.set(member, reply)
    if (!heard && reply.type === "later") {
      return this.#ways.edit((state) => {
        const place = state.late.findIndex((each) => each.token === sent)
        if (place >= 0) state.late.splice(place, 1)
      })
    }
    const puts = reply.type === "later" ? `puts token ${sent} of m${member} off` : null
    const label = heard
      ? `the server ${puts ?? `answers token ${sent} of m${member}`}`
      : `a late request with token ${sent} arrives, no refresh worker waits`
    const said = (to: State, from: State): boolean =>
      isReply(reply, to, from, heard ? member : null)
    let next = this.#ways.after([label], said)
    if (next.length === 0 && reply.type === "refused" && reply.revoked) {
      // The provider revoked the login for reasons of its own.
      this.#ways.edit(({ server }) => void (server.revoked[at(server.family, sent)] = 1))
      next = this.#ways.after([label], said)
    }
    if (reply.type === "issued" && next.length > 0) {
      this.#words.learn(reply.token, at(next, 0).server.parent.length - 1)
    }
    this.#ways.setStates(
      next,
      `no state has the step "${label}" with the reply ${JSON.stringify(reply)}`,
    )
  }

  #ended({ member, end }: Event<"ended">): void {
    const worker = `the refresh worker of m${member}`
    const lost = new RegExp(`^the request with token \\d+ of m${member} is lost$`)
    if (end === "replied") {
      // If the server hasn't seen the request, a proxy has answered it.
      if (!this.#replies.has(member)) this.#ways.step([new RegExp(`^${worker} gets an error`)])
      return
    }
    if (end === "silent") {
      this.#replies.set(member, "silent")
      // It isn't known whether the request still arrives. A lost reply needs no step of its own.
      const late = new RegExp(`^${worker} gives up, token \\d+ still on the way$`)
      return this.#ways.step([lost, late, `the response to m${member} is lost`])
    }
    // The attempt was claimed, but then the disk failed before any byte was sent. So this doesn't
    // count as a use.
    this.#ways.edit((state) => {
      const { worker: own, journal } = at(state.members, member)
      if (own.phase !== PHASE.sent) return
      if (own.again === 1) journal.resends = 0
      else state.posts[own.token] = at(state.posts, own.token) - 1
    })
    this.#ways.step([`${worker} cannot connect`, new RegExp(`^${worker} refuses`), lost])
  }

  #answered({ row, member }: Event<"row">): void {
    const reply = this.#replies.get(member)
    this.#replies.delete(member)
    if (reply === "silent" || reply === undefined) return
    const lost = `the response to m${member} is lost`
    const records = new RegExp(`^the refresh worker of m${member} records `)
    const clean = reply.type === "refused" || (reply.type === "issued" && reply.clean)
    // A row that comes with a new token may say nothing about that token. If the response isn't
    // recorded, only the application knows it, as long as it lives.
    if (row !== "unrecorded") return this.#ways.step(clean ? [records] : [records, lost])
    this.#unrecorded.add(member)
    this.#ways.step([records, lost])
  }
}
