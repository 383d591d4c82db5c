import fs from "node:fs"
import os from "node:os"

import { expect, test } from "vitest"

import { isContainer, machineHash } from "../../../src/io/network/machine.ts"
import { imitate, replaceIn } from "../machine/imitated.ts"

/** Returns what a computer with this name sends. */
function hashOf(clusterId: string, hostname: string): string | undefined {
  replaceIn(os, { hostname: () => hostname })
  return machineHash(clusterId)
}

test("Windows and its Linux are one machine by their computer's name, which others cannot read", () => {
  const windows = hashOf("cluster", "DESKTOP-7K2")

  expect(windows).toBeDefined()
  expect(hashOf("cluster", "desktop-7k2.lan")).toBe(windows)
  expect(hashOf("cluster", "laptop")).not.toBe(windows)
  expect(hashOf("other", "DESKTOP-7K2")).not.toBe(windows)
  expect(windows).not.toContain("7k2")
})

test("a name that many machines have does not identify a machine", () => {
  expect(hashOf("cluster", "localhost.localdomain")).toBeUndefined()
})

test("a member recognises that it runs in a container or in WSL", () => {
  imitate("linux")
  const disk = "27 1 254:0 / / rw,relatime - ext4 /dev/vda rw"
  const file = "/run/containers/storage/overlay-containers/79369fe/userdata/hosts"
  const podman = `${disk}\n169 163 254:0 ${file} /etc/hosts rw,relatime - ext4 /dev/vda rw`

  const isContainerWith = (mounts: string | null, kernel: string): boolean => {
    replaceIn(fs, { readFileSync: () => mounts })
    replaceIn(os, { release: () => kernel })
    return isContainer()
  }

  expect(isContainerWith(podman, "6.1.0-18-amd64")).toBe(true)
  expect(isContainerWith(disk, "5.15.153.1-microsoft-standard-WSL2")).toBe(true)
  expect(isContainerWith(disk, "6.1.0-18-amd64")).toBe(false)
  expect(isContainerWith(null, "10.0.22631")).toBe(false)
})
