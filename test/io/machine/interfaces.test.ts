import os, { type NetworkInterfaceInfo } from "node:os"

import { expect, test } from "vitest"

import {
  dialableAddresses,
  hasNetworkFor,
  type Interfaces,
  ipv6Fallback,
} from "../../../src/io/machine/interfaces.ts"
import { currentNetwork } from "../../../src/io/machine/network-name.ts"
import { replaceIn } from "./imitated.ts"

const ANY = ["/ip4/0.0.0.0/tcp/4001"]

function interfacesOf(addresses: Readonly<Record<string, string>>): Interfaces {
  return Object.fromEntries(
    Object.entries(addresses).map(([name, address]) => {
      const family = address.includes(":") ? "IPv6" : "IPv4"
      return [
        name,
        [{ address, family, internal: address === "127.0.0.1" } as NetworkInterfaceInfo],
      ]
    }),
  )
}

function hostsOf(addresses: Readonly<Record<string, string>>, listen = ANY): readonly string[] {
  return dialableAddresses(listen, interfacesOf(addresses)).map(
    (address) => address.split("/")[2] ?? "",
  )
}

test.each([
  [
    "Linux",
    {
      docker0: "172.17.0.1",
      "br-0a1b2c3d4e5f": "172.18.0.1",
      wg0: "10.8.0.1",
      wlp3s0: "192.168.1.7",
    },
  ],
  [
    "macOS",
    { bridge100: "172.17.0.1", vmnet8: "172.18.0.1", utun4: "10.8.0.1", en0: "192.168.1.7" },
  ],
  [
    "Windows",
    {
      "vEthernet (WSL (Hyper-V firewall))": "172.17.0.1",
      "VMware Network Adapter VMnet8": "172.18.0.1",
      "OpenVPN Wintun": "10.8.0.1",
      "Wi-Fi": "192.168.1.7",
    },
  ],
])("on %s the LAN comes first, then the VPN, then bridges, then loopback", (_, addresses) => {
  expect(hostsOf({ lo: "127.0.0.1", ...addresses })).toEqual([
    "192.168.1.7",
    "10.8.0.1",
    "172.17.0.1",
    "172.18.0.1",
    "127.0.0.1",
  ])
})

test("a public address comes first, and a link-local one is left out", () => {
  expect(hostsOf({ eth1: "10.0.0.5", eth2: "169.254.3.3", eth0: "203.0.113.7" })).toEqual([
    "203.0.113.7",
    "10.0.0.5",
    "127.0.0.1",
  ])
})

test("a virtual network with an unknown name is recognised by the machine being its gateway", () => {
  expect(hostsOf({ "Ethernet 2": "192.168.56.1", br0: "192.168.1.7" })[0]).toBe("192.168.1.7")
})

test("a wildcard stands for its own family, and a specific address for itself", () => {
  const addresses = { eth0: "192.168.1.7", eth1: "2001:db8::7", eth2: "fe80::7" }

  expect(hostsOf(addresses, ["/ip6/::/tcp/1"])).toEqual(["2001:db8::7", "::1"])
  expect(hostsOf(addresses, ["/ip4/127.0.0.1/tcp/1", "/ip4/10.0.0.9/tcp/1"])).toEqual([
    "10.0.0.9",
    "127.0.0.1",
  ])
})

test("where the interfaces can't be listed, the machine counts as having only loopback", () => {
  replaceIn(os, {
    networkInterfaces() {
      throw new Error("uv_interface_addresses returned Unknown system error 97")
    },
  })

  expect(dialableAddresses(ANY)).toEqual(["/ip4/127.0.0.1/tcp/4001"])
  expect(currentNetwork("key")).toBeNull()
})

test.each([
  ["Meta", "28.0.0.1"],
  ["utun4", "198.18.0.1"],
  ["eth1", "198.19.0.1"],
  ["CloudflareWARP", "172.16.0.2"],
  ["clat", "192.0.0.2"],
])("the LAN comes before the tunnel %s at %s", (name, address) => {
  expect(hostsOf({ [name]: address, eth0: "192.168.1.10" })[0]).toBe("192.168.1.10")
})

test.each([
  [{ eth0: "fd00::10" }, true],
  [{ eth0: "fd00::10", clat: "192.0.0.2", docker0: "172.17.0.1" }, true],
  [{ eth0: "fd00::10", eth1: "192.168.1.10" }, false],
  [{ lo: "127.0.0.1" }, false],
])("with %j the default address also needs IPv6: %j", (addresses, isNeeded) => {
  const interfaces = interfacesOf(addresses)

  expect(ipv6Fallback(["/ip4/0.0.0.0/tcp/0"], interfaces)).toBe(isNeeded ? "/ip6/::/tcp/0" : null)
  expect(ipv6Fallback(["/ip4/127.0.0.1/tcp/0"], interfaces)).toBeNull()
  expect(ipv6Fallback(ANY, interfaces)).toBeNull()
})

test.each([
  ["a LAN", "https://login.example", ["127.0.0.1", "192.168.1.5"], true],
  ["only loopback", "https://login.example", ["127.0.0.1"], false],
  ["only a link-local address", "https://login.example", ["127.0.0.1", "169.254.3.4"], false],
  ["a server on this machine", "http://127.0.0.1:9000", ["127.0.0.1"], true],
  ["interfaces that can't be listed", "https://login.example", [], true],
  ["an unknown server", undefined, ["127.0.0.1"], true],
])("whether there is a network, with %s", (_, server, addresses, expected) => {
  const interfaces = Object.fromEntries(
    addresses.map((address) => [address, [{ address, internal: address === "127.0.0.1" }]]),
  ) as Interfaces

  expect(hasNetworkFor(server, interfaces)).toBe(expected)
})
