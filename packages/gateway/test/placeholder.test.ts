// Which placeholders a device accepts. A gateway proves to which user it belongs.

import { writeFileSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import {
  ClientFiles,
  placeholderFor,
  removeClient,
  revokeClient,
  readOrCreateClientSecret,
} from "../src/clients.ts"
import { askProof } from "../src/gateway-proof.ts"
import { UserClients } from "../src/user-clients.ts"
import { addUserLogin, gatewayClientsFolder } from "../src/user-logins.ts"
import { freePort } from "../../../cluster/free-port.ts"
import { allPlaceholdersForSecret } from "../../../src/io/machine/keys/shared-key-placeholders.ts"
import {
  readOrCreateProgramKey,
  readProgramKeys,
} from "../../../src/io/machine/keys/program-keys.ts"
import {
  hasUnannouncedPrograms,
  sharedPrograms,
} from "../../../src/io/machine/keys/shared-programs.ts"
import { profileDirectory } from "../../../src/io/machine/profile.ts"
import { directory } from "../../../test/session/profiles.ts"
import { ownHome } from "../../mcp/test/remote.ts"
import { served } from "./gateways.ts"

const accepts = (clients: string, placeholder: string): boolean =>
  new ClientFiles(clients).clientWithSecret(placeholder) !== null

/** Tells both devices what the first one says about its programs, as a token pair does. */
function tell(from: string, to: string, devices: readonly string[]): void {
  const programs = sharedPrograms(from, from).known()
  for (const one of [from, to]) sharedPrograms(one, one).learn({ devices, oldKeys: null, programs })
}

test("a placeholder works on each device that has heard of it, until its own device is removed", () => {
  const [one, other, foreign] = [directory(), directory(), directory()]
  const placeholder = placeholderFor(one, "adopted.rclone")
  expect(placeholderFor(one, "adopted.rclone")).toBe(placeholder)
  expect(new ClientFiles(one).clientWithSecret(placeholder)).toMatchObject({
    name: "adopted.rclone",
    rights: ["refresh"],
  })

  tell(one, other, [one, other])
  expect(new ClientFiles(other).clientWithSecret(placeholder)).toMatchObject({
    rights: ["refresh"],
    isForHere: true,
  })
  expect(accepts(foreign, placeholder)).toBe(false)
  tell(foreign, other, [other])

  expect([accepts(one, placeholder), accepts(other, placeholder)]).toEqual([true, false])
})

/** How the token endpoint treats a placeholder: with a token, `invalid_grant`, or 503. */
function standing(clients: string, placeholder: string): "accepted" | "revoked" | "unknown" {
  if (accepts(clients, placeholder)) return "accepted"
  return new ClientFiles(clients).wasRevoked(placeholder) ? "revoked" : "unknown"
}

/** Three devices that have the key of 0.4.0. The first one has adopted two programs. */
function threeDevices() {
  const devices = [directory(), directory(), directory()] as const
  const [adopter] = devices
  const oldKeys = [readOrCreateProgramKey(adopter)]
  const [current = "", old = ""] = allPlaceholdersForSecret(
    readOrCreateClientSecret(adopter, "adopted.a"),
    oldKeys,
  )
  const bystander = placeholderFor(adopter, "adopted.b")
  const refresh = (from: string, members: readonly string[] = devices): void => {
    const programs = sharedPrograms(from, from).known()
    for (const one of members)
      sharedPrograms(one, one).learn({ devices: members, oldKeys, programs })
  }
  refresh(adopter)
  const everywhere = (placeholder: string) => devices.map((one) => standing(one, placeholder))
  return { bystander, devices, everywhere, placeholders: { current, old }, refresh }
}

test.each([
  ["current", 0],
  ["current", 1],
  ["old", 0],
  ["old", 1],
] as const)(
  "a program with the %s placeholder that logs out on device %i is revoked on all",
  (kind, at) => {
    const { bystander, devices, everywhere, placeholders, refresh } = threeDevices()
    const placeholder = placeholders[kind]
    expect(everywhere(placeholder)).toEqual(["accepted", "accepted", "accepted"])
    const there = new ClientFiles(devices[at])
    const client = there.clientWithSecret(placeholder)
    if (client !== null) there.revoke(client)

    expect(hasUnannouncedPrograms(devices[at])).toBe(true)
    refresh(devices[at])
    expect(hasUnannouncedPrograms(devices[at])).toBe(false)

    expect(everywhere(placeholder)).toEqual(["revoked", "revoked", "revoked"])
    expect(everywhere(bystander)).toEqual(["accepted", "accepted", "accepted"])
    // The program can be adopted again, and its old placeholder stays revoked.
    const again = placeholderFor(devices[0], "adopted.a")
    refresh(devices[0])
    expect(everywhere(again)).toEqual(["accepted", "accepted", "accepted"])
    expect(everywhere(placeholder)).toEqual(["revoked", "revoked", "revoked"])
  },
)

test("another device's program is revoked by its name in the log, and stays so without that device", () => {
  const { devices, everywhere, placeholders, refresh } = threeDevices()
  const [adopter, revoker, third] = devices
  const name = new ClientFiles(revoker).clientWithSecret(placeholders.current)?.name ?? ""

  expect(revokeClient(revoker, "program-mistyped")).toBe(false)
  expect(revokeClient(revoker, name)).toBe(true)
  refresh(revoker)
  refresh(third, [adopter, third])

  expect(everywhere(placeholders.current)).toEqual(["revoked", "revoked", "revoked"])
})

test("a released program is unknown on the other devices, and a local client is no news to them", () => {
  const { devices, everywhere, placeholders, refresh } = threeDevices()
  placeholderFor(devices[0], "editor")
  revokeClient(devices[0], "editor")
  expect(hasUnannouncedPrograms(devices[0])).toBe(false)

  removeClient(devices[0], "adopted.a")
  refresh(devices[0])

  expect(everywhere(placeholders.current)).toEqual(["unknown", "unknown", "unknown"])
})

test.each([
  ["build-", 256, "at most 256 clients"],
  ["adopted.", 16, "at most 16 programs"],
])("one client %s* too many is rejected, and no other is locked out", (prefix, limit, message) => {
  const clients = directory()
  for (let at = 0; at < limit; at += 1)
    writeFileSync(join(clients, prefix + at), String(at).padEnd(43, "x"), { mode: 0o600 })

  expect(() => readOrCreateClientSecret(clients, `${prefix}more`)).toThrow(message)
  expect(accepts(clients, readOrCreateClientSecret(clients, `${prefix}0`))).toBe(true)
  expect(accepts(clients, readOrCreateClientSecret(clients, "default"))).toBe(true)
})

test("the user's gateway knows the first program of another login at once", () => {
  ownHome()
  const [own, other] = [directory(), directory()]
  for (const profile of [own, other]) writeFileSync(profileDirectory(profile).stateDb, "")
  const clients = new UserClients(own)
  expect(clients.clientWithSecret("unknown")).toBe(null)

  addUserLogin(other)
  const placeholder = placeholderFor(gatewayClientsFolder(other), "adopted.rclone")

  expect(clients.clientWithSecret(placeholder)).toMatchObject({ login: other })
})

test("a program that 0.4.0 adopted keeps its placeholder, and nobody can make another one with its key", () => {
  const clients = directory()
  const key = readOrCreateProgramKey(clients)
  const [, old = ""] = allPlaceholdersForSecret(
    readOrCreateClientSecret(clients, "adopted.rclone"),
    readProgramKeys(clients),
  )
  const [, forged = ""] = allPlaceholdersForSecret("another secret", [key])

  expect([accepts(clients, old), accepts(clients, forged)]).toEqual([true, false])
  writeFileSync(join(clients, ".shared"), "torn {")
  expect([accepts(clients, old), accepts(clients, forged)]).toEqual([true, false])
})

test("a gateway proves that it knows the user's key, and another program can't get that proof by passing the question on", async () => {
  const folder = directory()
  const key = readOrCreateProgramKey(folder)
  const { clients, gateway } = await served({ proofKeys: () => [key] })
  const relay = createServer((asked, answer) => {
    void fetch(`${gateway.url}${asked.url}`).then(async (response) =>
      answer.end(await response.text()),
    )
  })
  const port = await freePort()
  await new Promise<void>((resolve) => relay.listen(port, "127.0.0.1", resolve))

  expect(await askProof(gateway.url, key)).toBe("own")
  expect(await askProof(gateway.url, readOrCreateProgramKey(clients))).toBe("stranger")
  expect(await askProof(`http://127.0.0.1:${port}`, key)).toBe("stranger")
  await new Promise((resolve) => relay.close(resolve))
  expect(await askProof(`http://127.0.0.1:${port}`, key)).toBe("absent")
  onTestFinished(() => void relay.close())
})
