/**
 * Starts and ends each fault. This file decides which processes a fault hits, and `round.ts`
 * decides when. A fault that finds no target, such as a busy refresh worker or an IPC client, is
 * reported but not counted.
 */

import { type Fault, mayForget, type Strike } from "./plan.ts"
import { endProcess } from "../processes.ts"
import { now, pause, type Seat, type World } from "./world.ts"

/** A fault that has started. */
export interface Made {
  readonly at: number
  readonly profile: string
  /** The seats whose process was running, and not stopped, at that moment. */
  readonly running: ReadonlySet<string>
  /** Ends the fault, after its time or at the end of the round. */
  readonly undo: () => void | Promise<void>
}

/** Found before the round starts, because looking for them takes longer than some steps. */
export interface Targets {
  readonly hosts: ReadonlyMap<string, Seat>
}

export function targetsOf(world: World): Targets {
  const hosts = new Map<string, Seat>()
  for (const profile of world.profiles) {
    const host = world.host(profile)
    if (host !== null) hosts.set(profile, host)
  }
  return { hosts }
}

const nothing = (): void => undefined

/** @returns null if there was no target. */
export async function make(
  world: World,
  { fault, whom }: Strike,
  targets: Targets,
): Promise<Made | null> {
  const profile =
    whom === "holder"
      ? (world.holder() ?? world.profiles[0])
      : world.profiles[whom % world.profiles.length]
  if (profile === undefined) return null
  const host = targets.hosts.get(profile) ?? null
  const seats = world.running().filter(({ stopped }) => !stopped)
  const running = new Set(seats.map(({ name }) => name))
  const made = (undo: Made["undo"] = nothing): Made => ({ at: now(), profile, running, undo })
  switch (fault.type) {
    case "kill": {
      const at = now()
      return (await kill(world, fault.what, profile, host)) ? { ...made(), at } : null
    }
    case "stop":
      return stop(world, fault, profile, host, made)
    case "clock":
      for (const { member } of world.running(profile)) setClock(member, fault.offMs)
      return made(() => {
        for (const { member } of world.running(profile)) setClock(member, 0)
      })
    case "members":
      return members(world, fault.how, profile, made)
    case "server":
      return server(world, fault.how, made)
    case "disk": {
      const { disk } = world.ground
      if (disk.missing !== null) return null
      disk.fill()
      return made(() => disk.empty())
    }
    case "store": {
      const newest = world.account.family.pairs.at(-1) ?? null
      // Only the running processes may know the newest token. Nothing could save the login if they
      // all started again now.
      if (fault.how === "late" && newest === world.forgotten) return null
      if (mayForget(fault)) world.forgotten = newest
      const at = now()
      const undo = await world.ground.strikeStore?.(fault.how)
      if (fault.how === "late") await startWithout(world)
      return undo === undefined ? null : { ...made(undo), at }
    }
    default:
      return fault satisfies never
  }
}

/** Starts all processes again while the store is still away. */
async function startWithout(world: World): Promise<void> {
  const { seats } = world
  await Promise.all(seats.map(({ member }) => member.kill()))
  // Their logins only open when the store is back, so this doesn't wait.
  for (const seat of seats) void world.start(seat)
}

function setClock(member: Seat["member"], offMs: number): void {
  member.ask({ type: "clock", offMs }).catch(nothing)
}

async function kill(
  world: World,
  what: Extract<Fault, { type: "kill" }>["what"],
  profile: string,
  host: Seat | null,
): Promise<boolean> {
  switch (what) {
    case "host":
    case "group": {
      if (host?.member.pid == null) return false
      await host.member.kill(what === "group" ? "group" : "process")
      return true
    }
    case "guest": {
      const ipcClient = world.running(profile).find((seat) => seat !== host)
      await ipcClient?.member.kill()
      return ipcClient !== undefined
    }
    case "worker":
      return killServants(world, profile)
    case "profile": {
      await Promise.all(world.running(profile).map(({ member }) => member.kill()))
      return true
    }
    case "machine": {
      const all = world.running(profile).map(({ member }) => member.kill())
      killServants(world, profile)
      await Promise.all(all)
      // A refresh worker that was just starting had no files open yet.
      killServants(world, profile)
      return true
    }
    default:
      return what satisfies never
  }
}

function killServants(world: World, profile: string): boolean {
  const servants = world.servants(profile)
  for (const { pid } of servants) endProcess(pid)
  return servants.length > 0
}

function signal(pid: number, name: "SIGSTOP" | "SIGCONT"): void {
  try {
    process.kill(pid, name)
  } catch {
    // The process has ended in the meantime.
  }
}

function stop(
  world: World,
  { what }: Extract<Fault, { type: "stop" }>,
  profile: string,
  host: Seat | null,
  made: (undo: () => void) => Made,
): Made | null {
  if (what === "worker") {
    const servants = world.servants(profile)
    const stopped = made(() => {
      for (const { pid } of servants) signal(pid, "SIGCONT")
    })
    for (const { pid } of servants) signal(pid, "SIGSTOP")
    return servants.length > 0 ? stopped : null
  }
  if (host?.member.pid == null) return null
  const { run } = host
  host.member.signal("SIGSTOP")
  host.stopped = true
  return made(() => {
    // Another process may have taken this seat.
    if (host.run !== run) return
    host.member.signal("SIGCONT")
    host.stopped = false
  })
}

function members(
  world: World,
  how: Extract<Fault, { type: "members" }>["how"],
  profile: string,
  made: (undo: () => void) => Made,
): Made {
  for (const { from, proxy } of world.ground.links.of(profile)) {
    const isOut = from === profile
    if (how === "cut") proxy.cut()
    else if (how === "hole") proxy.blackhole()
    else if (how === "slow") proxy.delay(400)
    // Data that the member sends leaves on its own connections in one direction, and on the others'
    // connections in the other.
    else proxy.blackhole((how === "out") === isOut ? "out" : "back")
  }
  return made(() => {
    for (const { proxy } of world.ground.links.of(profile)) {
      proxy.delay(0)
      proxy.heal()
    }
  })
}

/** Longer than the server takes, including its delays. */
const ANSWERED_MS = 1_500

function server(
  world: World,
  how: Extract<Fault, { type: "server" }>["how"],
  made: (undo: () => void) => Made,
): Made {
  const proxy = world.serverProxy
  if (how === "cut" || how === "reset") proxy.cut()
  else proxy.blackhole(how === "drop" ? "back" : undefined)
  if (how === "reset") proxy.heal()
  let over = false
  const one = made(() => {
    over = true
    if (how === "drop") proxy.cut()
    proxy.heal()
  })
  if (how === "drop") void dropAnswer(world, () => over)
  return one
}

/** Lets the server answer, discards the response, and then breaks the connection. */
async function dropAnswer(world: World, isOver: () => boolean): Promise<void> {
  const until = now() + ANSWERED_MS
  while (world.account.inFlight > 0 && now() < until) await pause(5)
  await pause(100)
  if (isOver()) return
  world.serverProxy.cut()
  world.serverProxy.heal()
}
