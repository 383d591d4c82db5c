/** Records what the members of a scenario do: one line for each input, message and effect. */

import type { WireMessage } from "../../../src/core/ports/transport.ts"
import type { Entry, RaftMessage, Write } from "../../../src/core/raft/types.ts"
import { decodeEntryWithoutSignature } from "../../../src/io/wire/signed.ts"
import { Scenario, SETTLED_MS } from "../scenario/scenario.ts"
import { nameOf, printVersion } from "../story/invariants.ts"
import { IGNORE_ALL, type SimulatedMember, type WorldWatch } from "../world/watch.ts"

export class Transcript {
  readonly cluster: Scenario
  readonly #lines: string[] = []
  /** What each member's status showed last, by the member's name and the topic. */
  readonly #shown = new Map<string, string>()
  #isOn = false

  constructor() {
    this.cluster = new Scenario({ watch: this.#watch() })
  }

  /** Logs three voters in, and starts the transcript once they are idle. */
  async begin(): Promise<void> {
    await this.cluster.start()
    await this.cluster.runFor(SETTLED_MS)
    this.#isOn = true
    this.#writeStatus()
  }

  /** Writes an input, gives it, and lets the members react. */
  async input(what: string, give: () => void): Promise<void> {
    this.#lines.push("", `> ${what}`)
    give()
    const endMs = this.cluster.nowMs + SETTLED_MS
    await this.cluster.runUntil(() => (this.#writeStatus(), false), endMs)
  }

  /** @throws Error if an invariant was broken. */
  async end(): Promise<string> {
    await this.cluster.runFor(0)
    return this.#lines.map((line) => `${line}\n`).join("")
  }

  #write(member: SimulatedMember, what: string): void {
    if (this.#isOn) this.#lines.push(`${nameOf(member)} ${what}`)
  }

  #watch(): WorldWatch {
    return {
      ...IGNORE_ALL,
      message: (from, to, message) => this.#write(from, `-> ${nameOf(to)} ${this.#text(message)}`),
      wrote: (member, write) => this.#write(member, `persists ${this.#written(write)}`),
      leaves: ({ key, member }) =>
        this.#write(member, `worker journals its intent, and sends token ${printVersion(key)}`),
      recorded: ({ member }, end) =>
        this.#write(member, `worker journals ${end.type === "answered" ? end.status : end.type}`),
    }
  }

  #writeStatus(): void {
    for (const member of this.cluster.members) {
      const status = member.coordinator?.status()
      if (status === undefined) continue
      const topics = {
        leader: status.leader === member.id ? `leads term ${this.cluster.raft(member).term}` : "",
        token: `serves token ${printVersion(status)}`,
      }
      for (const [topic, text] of Object.entries(topics)) {
        const key = `${nameOf(member)} ${topic}`
        if (text !== "" && this.#shown.get(key) !== text) this.#write(member, text)
        this.#shown.set(key, text)
      }
    }
  }

  #name(id: string): string {
    return nameOf(this.cluster.member(this.cluster.members.findIndex((one) => one.id === id)))
  }

  #written({ append = [], hard, snapshot }: Write): string {
    const vote = hard?.votedFor == null ? "" : ` and its vote for ${this.#name(hard.votedFor)}`
    const term = hard === undefined ? [] : [`term ${hard.term}${vote}`]
    const compacted = snapshot === undefined ? [] : [`a snapshot up to ${snapshot.value.index}`]
    return [...term, ...compacted, ...append.map((entry) => this.#entry(entry))].join(", ")
  }

  #entry(entry: Entry): string {
    return `${entry.index}:${entry.type === "app" ? this.#command(entry.data) : entry.type}`
  }

  #command(data: Uint8Array): string {
    const entry = decodeEntryWithoutSignature(data)
    if (entry.type === "lock") return `lock(${printVersion(entry)}, ${this.#name(entry.holder)})`
    return entry.type === "result" ? `result(${printVersion(entry.pair)})` : entry.type
  }

  #text(message: WireMessage): string {
    return message.type === "raft" ? this.#raftText(message.message) : message.type
  }

  #raftText(message: RaftMessage): string {
    if (message.type === "append") {
      const entries = message.entries.map((entry) => this.#entry(entry)).join(", ")
      return `append [${entries}] commit=${message.commit}`
    }
    if (message.type === "append-response")
      return `append-response ${message.ok ? "ok" : "rejected"} index=${message.index}`
    if (message.type === "forward") return `forward ${this.#command(message.data)}`
    if (message.type !== "vote" && message.type !== "vote-response") return message.type
    const verdict = message.type === "vote" ? "" : message.granted ? " granted" : " denied"
    return `${message.pre ? "pre-" : ""}${message.type}${verdict} term=${message.term}`
  }
}
