/** The stand-ins for libp2p: the simulator's network between members, and calls to an invitation. */

import type { TransportHandlers } from "../../../../src/core/ports/transport.ts"
import { LEVEL_MAX } from "../../../../src/core/refresh/state/levels.ts"
import type * as InvitationPart from "../../../../src/io/network/invitation-node.ts"
import type { Conversation } from "../../../../src/io/network/take-turns.ts"
import type * as TransportPart from "../../../../src/io/network/transport.ts"
import { SimulatedProcess } from "./process.ts"

const TRIP_MS = 2
/** How long a call to a computer in another network takes to fail. */
const UNREACHABLE_MS = 10_000

/** The network calls a member from outside of its process. */
function inProcess<T extends object>(process: SimulatedProcess, callbacks: T): T {
  return new Proxy(callbacks, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name)
      if (typeof value !== "function") return value
      return (...given: unknown[]) => process.run(() => Reflect.apply(value, target, given))
    },
  })
}

export const p2pTransport: typeof TransportPart.p2pTransport = ({ clusterId, release, self }) => {
  const process = SimulatedProcess.current
  const { around, machine } = process
  around.house(self, machine)
  const program = { release, level: LEVEL_MAX }
  const transport = around.network.transport(self, { clusterId, program })
  const close = (): Promise<void> => (process.resources.delete(disconnect), transport.close())
  const disconnect = (): void => void transport.close()
  process.resources.add(disconnect)
  return {
    ...transport,
    close,
    addresses: () => [`/ip4/${machine.host}/tcp/4001`],
    start: (handlers: TransportHandlers) => transport.start(inProcess(process, handlers)),
    introduce: (by) => transport.introduce?.(inProcess(process, by)),
  }
}

export const startInvitationNode: typeof InvitationPart.startInvitationNode = async ({ visit }) => {
  const process = SimulatedProcess.current
  const { invitations } = process.around
  const address = `/ip4/${process.machine.host}/tcp/${50_000 + invitations.size}`
  invitations.set(address, { process, visit })
  return {
    addresses: [address],
    call: (addresses) => call(addresses),
    close: async () => void invitations.set(address, null),
  }
}

export const callInviter: typeof InvitationPart.callInviter = async ({ addresses, signal }) => {
  const result = await call(addresses)
  signal?.throwIfAborted()
  return result
}

async function call([address = ""]: readonly string[]): Promise<InvitationPart.InviterCallResult> {
  const caller = SimulatedProcess.current
  const { around, machine } = caller
  const host = around.machines.find((one) => address.includes(`/${one.host}/`))
  const isNear = host !== undefined && around.canConnect(machine, host)
  await caller.pause(isNear ? TRIP_MS : UNREACHABLE_MS)
  if (!isNear) return { type: "unreachable", codes: ["ETIMEDOUT"] }
  const listener = around.invitations.get(address)
  if (listener?.process.isAlive !== true) return { type: "closed" }
  const [near, far] = [new End(caller), new End(listener.process)]
  near.connect(far)
  far.connect(near)
  listener.process.after(0, () => void listener.visit(far.conversation).catch(() => far.close()))
  return { type: "open", conversation: near.conversation }
}

/** One side of a conversation. */
class End implements Pick<Conversation, "close" | "next" | "send"> {
  readonly #process: SimulatedProcess
  readonly #unread: unknown[] = []
  #other: End = this
  #isOver = false
  #wake = (): void => {}

  constructor(process: SimulatedProcess) {
    this.#process = process
  }

  /** A ticket needs none of the other fields. */
  get conversation(): Conversation {
    return this as unknown as Conversation
  }

  connect(other: End): void {
    this.#other = other
    other.#process.resources.add(() => void other.close())
  }

  async next(timeoutMs: number): Promise<unknown> {
    if (this.#unread.length === 0 && !this.#isOver)
      await new Promise<void>((resolve) => this.#process.after(timeoutMs, (this.#wake = resolve)))
    return this.#unread.shift()
  }

  send(value: unknown): boolean {
    const [other, copy] = [this.#other, structuredClone(value)]
    other.#process.after(TRIP_MS, () => (other.#unread.push(copy), other.#wake()))
    return !this.#isOver
  }

  async close(): Promise<void> {
    for (const end of [this, this.#other])
      end.#process.after(TRIP_MS, () => ((end.#isOver = true), end.#wake()))
  }
}
