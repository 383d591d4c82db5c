/**
 * Which devices of a household run, where they are, and whether their storage responds. From these
 * facts alone it knows which devices certainly have a quorum.
 */

import type { Device } from "../availability/device.ts"
import type { Scenario } from "../scenario/scenario.ts"

/** The devices are idle after this time without a message. */
const IDLE_MS = 3_000
/** Devices without a quorum are never idle. */
const IDLE_WAIT_MS = 30_000
/** Three devices that have been together for this long have a vote each. */
const VOTES_MS = 600_000

export interface Seen {
  readonly accessToken: string | null
  readonly stage: string
  readonly cause: string | null
  readonly epoch: number
  /** Null if it knows of no refresh lock. */
  readonly holdsLock: boolean | null
}

export interface SurroundingsListener {
  /** Called before and after each change. */
  readonly update: () => void
  readonly started: (device: Device) => void
  readonly woke: (device: Device, sleptAtMs: number) => void
  readonly lostPower: (device: Device) => void
}

export class Surroundings {
  /** The user's computers. A reinstalled one is a new device in the old one's position. */
  readonly devices: Device[]
  readonly #listener: SurroundingsListener
  readonly #quitAtMs = new Map<Device, number>()
  readonly #sleptAtMs = new Map<Device, number>()
  readonly #home: Scenario
  readonly #update: () => void
  readonly #dismissed = new Set<Device>()
  readonly #lastSeen = new Map<Device, Seen>()
  /** The devices that have stayed together since each had a vote. Votes can only move to these. */
  #stayed: readonly Device[]
  #togetherSinceMs: number | null = -Infinity
  #trafficAtMs = 0
  #hasStorage: boolean

  constructor(home: Scenario, listener: SurroundingsListener) {
    this.devices = [...home.devices]
    this.#listener = listener
    this.#home = home
    this.#update = listener.update
    this.#stayed = [...home.devices]
    const { storage } = home.world
    this.#hasStorage = storage !== null
    if (storage !== null) storage.fault = () => this.#storageFault()
  }

  #storageFault(): "request lost" | null {
    this.noteTraffic()
    return this.#hasStorage ? null : "request lost"
  }

  get hasStorage(): boolean {
    return this.#hasStorage
  }

  /** False once the user has asked for its removal. */
  isMember(device: Device): boolean {
    return !this.#dismissed.has(device)
  }

  areConnected(device: Device, other: Device): boolean {
    return device.isOn && other.isOn && device.place === other.place
  }

  hasQuorum(device: Device): boolean {
    if (!device.isOn || !this.isMember(device)) return false
    if (this.#hasStorage) return true
    const { devices } = this
    if (devices.some((one) => !this.isMember(one))) return false
    if (devices.every((other) => this.areConnected(device, other))) return true
    // Where the storage has votes, a quorum without it needs every device.
    if (this.#home.world.storage !== null) return false
    return this.#stayed.includes(device) && this.#stayed.length > devices.length / 2
  }

  /** When its application ended, if the machine has been on with a quorum in reach since. */
  quitAtMs(device: Device): number | null {
    return this.#quitAtMs.get(device) ?? null
  }

  #hasQuorumInReach(device: Device): boolean {
    const isThere = (other: Device): boolean =>
      other === device || (other.isOn && other.place === device.place && this.isMember(other))
    return this.isMember(device) && (this.#hasStorage || this.devices.every(isThere))
  }

  /** What the application shows now, or showed before its device went off. */
  lastSeenOn(device: Device): Seen {
    const last = this.#lastSeen.get(device)
    if (!device.isOn && last !== undefined) return last
    const { cause, epoch, holder, stage } = device.status()
    const { accessToken = null } = device.application.coordinator.token() ?? {}
    const holdsLock = holder === null ? null : holder === device.member.id
    return { accessToken, cause, epoch, holdsLock, stage }
  }

  // -- changes ----------------------------------------------------------------------------------

  dismiss(device: Device): void {
    this.#change(() => this.#dismissed.add(device))
  }

  replace(old: Device, device: Device): void {
    this.#change(() => (this.devices[this.devices.indexOf(old)] = device))
    this.#listener.started(device)
  }

  /** Its removal was refused. */
  keep(device: Device): void {
    this.#change(() => this.#dismissed.delete(device))
  }

  async switchOn(device: Device): Promise<void> {
    if (device.isOn) return
    this.#update()
    const { asleep } = device.member
    this.#quitAtMs.delete(device)
    if (asleep) device.wake()
    else await this.#home.finish(device.start())
    this.#changed()
    if (asleep) this.#listener.woke(device, this.#sleptAtMs.get(device) ?? Infinity)
    else this.#listener.started(device)
  }

  async shutDown(device: Device): Promise<void> {
    await this.quit(device)
    this.losePowerNow(device)
  }

  async quit(device: Device): Promise<void> {
    await this.#untilIdle()
    await this.quitNow(device)
  }

  async quitNow(device: Device): Promise<void> {
    this.#lastSeen.set(device, this.lastSeenOn(device))
    this.#update()
    await this.#home.finish(device.application.session.close())
    this.#exit(device)
  }

  kill(device: Device): void {
    this.#lastSeen.set(device, this.lastSeenOn(device))
    this.#exit(device)
  }

  #exit(device: Device): void {
    this.#change(() => {
      device.exit()
      this.#quitAtMs.set(device, this.#home.nowMs)
    })
  }

  async sleep(device: Device): Promise<void> {
    await this.#untilIdle()
    await this.#home.finish(device.application.session.suspend())
    this.#lastSeen.set(device, this.lastSeenOn(device))
    this.#sleptAtMs.set(device, this.#home.nowMs)
    this.#change(() => device.sleep())
  }

  async losePower(device: Device): Promise<void> {
    await this.#untilIdle()
    this.losePowerNow(device)
  }

  losePowerNow(device: Device): void {
    this.#lastSeen.set(device, this.lastSeenOn(device))
    this.#quitAtMs.delete(device)
    this.#change(() => device.losePower())
    this.#listener.lostPower(device)
  }

  /** Lets a response reach the device's disk and nothing else, and then takes its power. */
  async losePowerAfterResponse(device: Device): Promise<void> {
    const [hadStorage, { place }] = [this.#hasStorage, device]
    this.#hasStorage = false
    device.place = "nowhere"
    this.#home.connect()
    await this.#home.runFor(200)
    this.#hasStorage = hadStorage
    device.place = place
    this.losePowerNow(device)
  }

  /** The device reaches neither another one nor the storage during the act, and then shuts down. */
  async offlineUntilShutdown(device: Device, act: () => Promise<void>): Promise<void> {
    const [hadStorage, { place }] = [this.#hasStorage, device]
    await this.setStorage(false)
    await this.move(device, "away")
    await act()
    await this.quitNow(device)
    this.losePowerNow(device)
    device.place = place
    await this.setStorage(hadStorage)
  }

  /** Devices that are away don't reach each other. */
  async move(device: Device, to: "home" | "away"): Promise<void> {
    await this.#untilIdle()
    this.#change(() => (device.place = to === "home" ? to : `place ${device.member.at}`))
  }

  async setStorage(responds: boolean): Promise<void> {
    if (this.#home.world.storage === null) return
    if (!responds) await this.#untilIdle()
    this.#change(() => (this.#hasStorage = responds))
  }

  /** Call this for each message and each call to the storage. */
  noteTraffic(): void {
    this.#trafficAtMs = this.#home.nowMs
  }

  /**
   * A device may have taken the lock for a scheduled refresh, and sent nothing yet. Nobody outside
   * could tell that it is the holder, so only steps that say so interrupt a refresh.
   */
  async #untilIdle(): Promise<void> {
    const home = this.#home
    const endMs = home.nowMs + IDLE_WAIT_MS
    while (home.nowMs < Math.min(this.#trafficAtMs + IDLE_MS, endMs)) await home.runFor(IDLE_MS)
  }

  #change(change: () => unknown): void {
    this.#update()
    change()
    this.#changed()
  }

  #changed(): void {
    const home = this.#home
    const [{ devices }, { nowMs }] = [this, home]
    for (const one of devices) if (!this.#hasQuorumInReach(one)) this.#quitAtMs.delete(one)
    home.connect()
    if (nowMs - (this.#togetherSinceMs ?? nowMs) >= VOTES_MS) this.#stayed = devices
    const stayed = this.#stayed
    this.#stayed = stayed.filter((one) =>
      stayed.some((other) => other !== one && this.areConnected(one, other)),
    )
    const areTogether = devices.every((one) => devices.every((to) => this.areConnected(one, to)))
    this.#togetherSinceMs = areTogether ? (this.#togetherSinceMs ?? nowMs) : null
    this.#update()
  }
}
