// Joining, discovery and failover between laptops with Wi-Fi behind NAT, a VPN and container
// bridges. `laptop-network.ts` has the topology.

import { join } from "node:path"

import { expect, test } from "vitest"

import type { Machine, RemoteProcess } from "../../cluster/machines.ts"
import { sqliteView } from "../../src/io/storage/sqlite.ts"
import { blobText } from "../../src/session/profile/setup/blob-text.ts"
import { LaptopNetwork } from "./laptop-network.ts"

const POLL = { interval: 500, timeout: 120_000 }

async function logIn(machine: Machine, { server }: LaptopNetwork): Promise<void> {
  await machine.run([
    "init",
    "--issuer",
    server.issuer,
    "--client-id",
    server.clientId,
    "--key",
    "file",
  ])
  await machine.run(["login", "--import", "-"], JSON.stringify(await server.mint()))
}

async function start(machine: Machine, ...options: readonly string[]): Promise<RemoteProcess> {
  const running = machine.quorate("run", ...options)
  await running.prints("started")
  return running
}

/** Joins as a user would, and starts `quorate run` on the new device. */
async function invite(
  inviter: Machine,
  newcomer: Machine,
  ...options: readonly string[]
): Promise<RemoteProcess> {
  const inviting = inviter.quorate("invite", ...options)
  await newcomer.run(["join", "-", "--key", "file"], await inviting.prints("\n"))
  return start(newcomer)
}

interface Status {
  readonly generation: number
  readonly members: readonly { name: string; connected: boolean; self: boolean }[]
  readonly irreplaceable?: readonly string[]
}

async function statusOf(machine: Machine): Promise<Status> {
  const { stdout } = await machine.quorate("status", "--json").ended
  return JSON.parse(stdout) as Status
}

async function peersOf(machine: Machine): Promise<readonly string[]> {
  const { members } = await statusOf(machine)
  return members.flatMap(({ connected, name, self }) => (connected && !self ? name : [])).toSorted()
}

/** @returns the generation of the new token. */
async function refresh(machine: Machine): Promise<number> {
  const { stdout } = await machine.run(["token", "--force", "--json", "--timeout", "120"])
  return (JSON.parse(stdout) as { readonly generation: number }).generation
}

/** Refreshes once the machine has this generation. Before that, it would share that refresh. */
async function refreshAfter(generation: number, machine: Machine): Promise<number> {
  await expect.poll(async () => (await statusOf(machine)).generation, POLL).toBe(generation)
  return refresh(machine)
}

/**
 * A member begins to watch its addresses shortly after its start. `ip monitor` misses all changes
 * until its routing socket (protocol 0) has joined a multicast group.
 */
async function watchesNetwork(machine: Machine): Promise<void> {
  const isSubscribed = "grep -Eq '^[^ ]+ +0 +[0-9]+ +0*[1-9a-f]' /proc/net/netlink"
  await machine.start("sh", ["-c", `until ${isSubscribed}; do sleep 0.1; done`]).ended
}

test("two laptops join by code, find each other in a new Wi-Fi, and later through a VPN that came up meanwhile", async () => {
  const network = await LaptopNetwork.make()
  const [home, cafe] = [await network.router("home"), await network.router("cafe")]
  const [desk, travel] = [await network.laptop("desk", home), await network.laptop("travel", home)]
  await logIn(desk, network)
  const running = [await start(desk), await invite(desk, travel, "--code")]
  await expect.poll(() => peersOf(desk), POLL).toEqual(["travel"])

  // Each has a VPN that is listed after the Wi-Fi, and in which it is alone for now.
  await Promise.all(running.map((one) => one.kill("SIGTERM")))
  for (const laptop of [desk, travel]) network.moveTo(laptop, cafe)
  network.internet.ip("link", "set", "vpn", "down")
  for (const laptop of [desk, travel]) network.connectVpn(laptop)
  await Promise.all([start(desk, "--mdns"), start(travel, "--mdns")])
  await expect.poll(() => peersOf(desk), POLL).toEqual(["travel"])

  // The VPN now works, and gives out addresses that neither had when they connected.
  await Promise.all([watchesNetwork(desk), watchesNetwork(travel)])
  for (const laptop of [desk, travel]) network.disconnectVpn(laptop)
  network.internet.ip("link", "set", "vpn", "up")
  for (const laptop of [desk, travel]) network.connectVpn(laptop, "100.64.1")
  await expect.poll(() => storedAddresses(travel), POLL).toContain("100.64.1.")
  network.moveTo(travel, home)

  const generation = await refresh(travel)
  expect(await refreshAfter(generation, desk)).toBe(generation + 1)
  expect(network.server.counters()).toMatchObject({ tokensSentTwice: 0 })
}, 900_000)

test("laptops behind different NATs invite a cloud witness, refresh through its relay, and survive the loss of one", async () => {
  const network = await LaptopNetwork.make()
  const [home, cafe] = [await network.router("home"), await network.router("cafe")]
  const [desk, travel] = [await network.laptop("desk", home), await network.laptop("travel", cafe)]
  const cloud = await network.cloudServer("cloud", 4001)
  await logIn(desk, network)
  let onDesk = await start(desk)

  await invite(desk, cloud.machine, "--witness", "--dial", cloud.address)
  // The ticket's first address, the Wi-Fi at home, is silent in the cafe.
  for (const laptop of [desk, travel]) network.connectVpn(laptop)
  await invite(desk, travel)
  await expect.poll(() => peersOf(travel), POLL).toEqual(["cloud", "desk"])
  await onDesk.kill("SIGTERM")
  for (const laptop of [desk, travel]) network.disconnectVpn(laptop)
  onDesk = await start(desk)
  await expect.poll(() => peersOf(desk), POLL).toEqual(["cloud", "travel"])

  // New devices vote only after some minutes.
  network.internet.laterMs = 11 * 60_000
  const generation = await refresh(travel)
  expect(await refreshAfter(generation, desk)).toBe(generation + 1)
  await expect.poll(async () => (await statusOf(desk)).irreplaceable, POLL).toEqual([])
  await expect.poll(async () => (await statusOf(travel)).generation, POLL).toBe(generation + 1)

  await onDesk.kill("SIGKILL")
  expect(await refresh(travel)).toBeGreaterThan(generation + 1)
  expect(network.server.counters()).toMatchObject({ tokensSentTwice: 0 })
}, 900_000)

test("a server with one open port invites a laptop behind NAT", async () => {
  const network = await LaptopNetwork.make()
  const laptop = await network.laptop("travel", await network.router("cafe"))
  const server = await network.publicServer("server", 4001)
  await logIn(server, network)
  await server.run(["set", "listen", "4001"])
  await start(server)

  await invite(server, laptop)

  expect(await refresh(laptop)).toBeGreaterThan(0)
  expect(await peersOf(server)).toEqual(["travel"])
}, 900_000)

/** The addresses that the device has stored for its peers. */
function storedAddresses({ home }: Machine): string | null {
  return blobText(sqliteView(join(home, ".local/state/quorate/state.db")), "whereabouts")
}
