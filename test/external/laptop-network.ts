/**
 * A network as a developer's laptop meets it, in namespaces that have no link to a real network.
 *
 *     laptop: docker0, br-…, virbr0   its own bridges, with the same addresses on every laptop
 *             wlan0 ── router (NAT) ── internet ── firewall (one forwarded port) ── cloud server
 *             tun0 ─── VPN ─── other laptops
 *
 * Routers drop what nobody asked for, so the private address of a laptop elsewhere is silent.
 */

import { execFileSync } from "node:child_process"
import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { onTestFinished } from "vitest"

import {
  type AuthorizationServer,
  startAuthorizationServer,
} from "../../cluster/authorization-server/start.ts"
import { LocalNetwork, type Machine } from "../../cluster/machines.ts"
import { removeFolder } from "../helpers/folders.ts"

/** They are made before the Wi-Fi, so the system lists them first. */
const BRIDGES = {
  docker0: "172.17.0.1/16",
  "br-0a1b2c3d4e5f": "172.18.0.1/16",
  virbr0: "192.168.122.1/24",
}

export interface Router {
  readonly machine: Machine
  /** Its address on the internet. */
  readonly address: string
  /** The first three numbers of the addresses behind it. */
  readonly subnet: string
}

/** Runs a shell script in the machine's network namespace. */
function configure({ pid }: Machine, script: string): void {
  const env = { PATH: `${process.env["PATH"]}:/usr/sbin:/sbin` }
  execFileSync("nsenter", ["-t", String(pid), "-n", "sh", "-ec", script], { env })
}

/** Makes the machine drop incoming connections, as if it were behind NAT. */
export function dropIncoming(machine: Machine, openPort?: number): void {
  const open = openPort === undefined ? "" : `tcp dport ${openPort} accept;`
  const rules = `type filter hook input priority 0; ${open} iifname eth0 ct state new drop;`
  configure(machine, `nft 'table ip host { chain in { ${rules} }; }'`)
}

export class LaptopNetwork {
  readonly server: AuthorizationServer
  readonly internet: LocalNetwork
  /** The last number of each machine's address, in whichever subnet it is. */
  readonly #hosts = new Map<Machine, number>()

  private constructor(server: AuthorizationServer, internet: LocalNetwork) {
    this.server = server
    this.internet = internet
  }

  /** Everything ends with the test. */
  static async make(): Promise<LaptopNetwork> {
    const server = await startAuthorizationServer()
    onTestFinished(() => server.close())
    const directory = mkdtempSync(join(tmpdir(), "quorate-laptops-"))
    onTestFinished(() => removeFolder(directory))
    const internet = await LocalNetwork.make(directory)
    onTestFinished(() => internet.close())
    internet.ip("link", "add", "vpn", "up", "type", "bridge")
    return new LaptopNetwork(server, internet)
  }

  /** @param forward an nftables rule for connections from the internet. */
  async router(name: string, forward = ""): Promise<Router> {
    const machine = await this.#machine(name)
    const host = this.#hosts.get(machine)
    const subnet = `192.168.${host}`
    configure(
      machine,
      `ip link add lan up type bridge mcast_snooping 0
      ip address add ${subnet}.1/24 dev lan
      ip route add blackhole default
      echo 1 > /proc/sys/net/ipv4/ip_forward
      nft 'table ip router {
        chain in { type nat hook prerouting priority -100; ${forward.replace("SUBNET", subnet)}
        }
        chain out { type nat hook postrouting priority 100; oifname eth0 masquerade; }
      }'`,
    )
    dropIncoming(machine)
    return { machine, subnet, address: `10.77.0.${host}` }
  }

  async laptop(name: string, router: Router): Promise<Machine> {
    const laptop = await this.#machine(name)
    configure(laptop, "ip link del eth0")
    for (const [at, [bridge, address]] of Object.entries(BRIDGES).entries()) {
      // A bridge counts as up only while a container is attached.
      configure(
        laptop,
        `ip link add ${bridge} up type bridge
        ip address add ${address} dev ${bridge}
        ip link add guest${at} up master ${bridge} type veth peer name inside${at}
        ip link set inside${at} up`,
      )
    }
    this.moveTo(laptop, router)
    return laptop
  }

  /** A server with an address on the internet, whose own firewall leaves one port open. */
  async publicServer(name: string, port: number): Promise<Machine> {
    const machine = await this.#machine(name)
    dropIncoming(machine, port)
    return machine
  }

  /** A server whose public address is on none of its interfaces, and which has one open port. */
  async cloudServer(name: string, port: number): Promise<{ machine: Machine; address: string }> {
    const machine = await this.#machine(name)
    configure(machine, "ip link del eth0")
    const forward = `iifname eth0 tcp dport ${port} dnat to SUBNET.${this.#hosts.get(machine)}`
    const firewall = await this.router(`${name}-fw`, forward)
    this.moveTo(machine, firewall)
    return { machine, address: `${firewall.address}:${port}` }
  }

  /** Connects the laptop to this router's Wi-Fi instead. Open connections die silently. */
  moveTo(laptop: Machine, router: Router): void {
    configure(laptop, "! ip link show wlan0 2> /dev/null || ip link del wlan0")
    configure(
      router.machine,
      `ip link add ${laptop.name} up master lan type veth peer name wlan0 netns ${laptop.pid}`,
    )
    configure(
      laptop,
      `ip link set wlan0 up
      ip address add ${router.subnet}.${this.#hosts.get(laptop)}/24 dev wlan0
      ip route add default via ${router.subnet}.1`,
    )
  }

  connectVpn(laptop: Machine, subnet = "100.64.0"): void {
    const cable = ["type", "veth", "peer", "name", "tun0", "netns", String(laptop.pid)]
    this.internet.ip("link", "add", `vpn-${laptop.name}`, "up", "master", "vpn", ...cable)
    const address = `${subnet}.${this.#hosts.get(laptop)}/24`
    configure(laptop, `ip link set tun0 up; ip address add ${address} dev tun0`)
  }

  disconnectVpn(laptop: Machine): void {
    configure(laptop, "ip link del tun0")
  }

  async #machine(name: string): Promise<Machine> {
    const host = 10 + this.#hosts.size
    const machine = await this.internet.machine(
      name,
      host,
      Number(new URL(this.server.issuer).port),
    )
    this.#hosts.set(machine, host)
    return machine
  }
}
