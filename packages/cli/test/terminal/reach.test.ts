import type { NetworkInterfaceInfo } from "node:os"

import { expect, test } from "vitest"

import { reachableAddresses, memberAddressesText } from "../../src/terminal/reach.ts"

const at = (address: string, family: "IPv4" | "IPv6", internal = false): NetworkInterfaceInfo =>
  ({ address, family, internal }) as NetworkInterfaceInfo

const INTERFACES = {
  lo: [at("127.0.0.1", "IPv4", true), at("::1", "IPv6", true)],
  eth0: [at("192.0.2.7", "IPv4"), at("2001:db8::7", "IPv6"), at("fe80::7", "IPv6")],
}

test.each([
  ["/ip4/0.0.0.0/tcp/4001", ["192.0.2.7:4001"]],
  ["/ip6/::/tcp/4001", ["[2001:db8::7]:4001"]],
  ["/ip4/198.51.100.1/tcp/5", ["198.51.100.1:5"]],
  ["/ip4/127.0.0.1/tcp/4001", []],
  ["/ip4/0.0.0.0/tcp/0", []],
])(
  "the addresses of a device that listens at %s are shown as other devices can call them",
  (listen, reachedAt) => {
    expect(reachableAddresses([listen], INTERFACES)).toEqual(reachedAt)
  },
)

test("if no device can reach this one, the command says why and what changes that", () => {
  const text = (listen: string): string => memberAddressesText({ listen: [listen], reachedAt: [] })

  expect(text("/ip4/0.0.0.0/tcp/0")).toMatch(/as soon as there are any/)
  expect(text("/ip4/127.0.0.1/tcp/4001")).toMatch(/quorate set listen 4001/)
})
