// Which placeholders a device accepts. A gateway proves to which user it belongs.

import { writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { ClientFiles, placeholderFor, revokeClient, secretOf } from "../src/clients.ts"
import { askProof } from "../src/gateway-proof.ts"
import { UserClients } from "../src/user-clients.ts"
import { addUserLogin, clientsOf } from "../src/user-logins.ts"
import { placeholdersWith } from "../../../src/io/machine/keys/placeholders.ts"
import { programKeyOf, programKeysIn } from "../../../src/io/machine/keys/program-keys.ts"
import { hasUntoldPrograms, sharedPrograms } from "../../../src/io/machine/keys/shared-programs.ts"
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

test("a program that logs out or is released can't use its placeholder on any device", () => {
  const [one, other] = [directory(), directory()]
  const [first, second] = ["a", "b"].map((name) => placeholderFor(one, `adopted.${name}`))
  if (first === undefined || second === undefined) throw new Error("no placeholder")
  tell(one, other, [one, other])
  const there = new ClientFiles(other)
  const client = there.clientWithSecret(first)
  if (client !== null) there.revoke(client)
  expect([accepts(one, first), accepts(other, first), accepts(other, second)]).toEqual([
    true,
    false,
    true,
  ])

  for (const name of ["a", "b"]) revokeClient(one, `adopted.${name}`)
  expect(hasUntoldPrograms(one)).toBe(true)
  tell(one, other, [one, other])
  expect(hasUntoldPrograms(one)).toBe(false)

  expect([first, second].flatMap((text) => [accepts(one, text), accepts(other, text)])).toEqual([
    false,
    false,
    false,
    false,
  ])
  expect(placeholderFor(one, "adopted.a")).not.toBe(first)
})

test.each([
  ["build-", 256, "at most 256 clients"],
  ["adopted.", 16, "at most 16 programs"],
])("one client %s* too many is refused, and no other is locked out", (prefix, limit, message) => {
  const clients = directory()
  for (let at = 0; at < limit; at += 1)
    writeFileSync(join(clients, prefix + at), String(at).padEnd(43, "x"), { mode: 0o600 })

  expect(() => secretOf(clients, `${prefix}more`)).toThrow(message)
  expect(accepts(clients, secretOf(clients, `${prefix}0`))).toBe(true)
  expect(accepts(clients, secretOf(clients, "default"))).toBe(true)
})

test("the user's gateway knows the first program of another login at once", () => {
  ownHome()
  const [own, other] = [directory(), directory()]
  for (const profile of [own, other]) writeFileSync(profileDirectory(profile).stateDb, "")
  const clients = new UserClients(own)
  expect(clients.clientWithSecret("unknown")).toBe(null)

  addUserLogin(other)
  const placeholder = placeholderFor(clientsOf(other), "adopted.rclone")

  expect(clients.clientWithSecret(placeholder)).toMatchObject({ login: other })
})

test("a program that 0.4.0 adopted keeps its placeholder, and nobody can make another one with its key", () => {
  const clients = directory()
  const key = programKeyOf(clients)
  const [, old = ""] = placeholdersWith(secretOf(clients, "adopted.rclone"), programKeysIn(clients))
  const [, forged = ""] = placeholdersWith("another secret", [key])

  expect([accepts(clients, old), accepts(clients, forged)]).toEqual([true, false])
  writeFileSync(join(clients, ".shared"), "torn {")
  expect([accepts(clients, old), accepts(clients, forged)]).toEqual([true, false])
})

test("a gateway proves that it knows the user's key, and another program can't get that proof by passing the question on", async () => {
  const folder = directory()
  const key = programKeyOf(folder)
  const { clients, gateway } = await served({ proofKeys: () => [key] })
  const relay = createServer((asked, answer) => {
    void fetch(`${gateway.url}${asked.url}`).then(async (response) =>
      answer.end(await response.text()),
    )
  })
  await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve))
  const { port } = relay.address() as AddressInfo

  expect(await askProof(gateway.url, key)).toBe("own")
  expect(await askProof(gateway.url, programKeyOf(clients))).toBe("stranger")
  expect(await askProof(`http://127.0.0.1:${port}`, key)).toBe("stranger")
  await new Promise((resolve) => relay.close(resolve))
  expect(await askProof(`http://127.0.0.1:${port}`, key)).toBe("absent")
  onTestFinished(() => void relay.close())
})
