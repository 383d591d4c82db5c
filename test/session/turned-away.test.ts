// A device that the others turn away is reported with the reason. The tests go all the way from its
// first message to the status of the others' sessions.

import { readFileSync, writeFileSync } from "node:fs"

import { expect, onTestFinished, test, vi } from "vitest"

import { createProfiles } from "../../cluster/harness/founding.ts"
import { loopback } from "../../cluster/harness/links.ts"
import { freePorts } from "../../cluster/free-port.ts"
import type { Session } from "../../src/index.ts"
import { publicKeyOf } from "../../src/io/crypto/member-key.ts"
import { frame, HELLO, stranger } from "../io/network/stranger.ts"
import { open } from "./profiles.ts"

const PROVIDER = { tokenEndpoint: "http://127.0.0.1:9/token", clientId: "client" }

async function founded() {
  const names = ["desk", "phone"]
  const ports = await freePorts(names.length)
  const cluster = await createProfiles(names, PROVIDER, (_, to) =>
    loopback(ports[names.indexOf(to)] ?? 0),
  )
  onTestFinished(() => cluster.remove())
  const at = (name: string) => cluster.directories.get(name)!
  const openAt = (name: string): Promise<Session> =>
    open({ profile: at(name).path, provider: PROVIDER, cluster: { members: at(name).membersFile } })
  return { cluster, at, openAt, address: loopback(ports[0] ?? 0) }
}

const phoneOf = (session: Session) => session.status().members.find(({ name }) => name === "phone")

test.for([
  ["another wire version", { version: HELLO.version - 1 }, undefined],
  ["a release before 0.14.2", { release: "0.14.1" }, undefined],
  ["the first protocol", {}, "/quorate/1"],
] as const)(
  "a device with %s is turned away, and reported by name",
  async ([, hello, protocol]) => {
    const { address, cluster, openAt } = await founded()
    const desk = await openAt("desk")
    const [us, phone] = ["desk", "phone"].map((name) => {
      const { memberKey, signingSeed } = cluster.identities.get(name)!
      const publicKey = publicKeyOf(memberKey)
      return { key: memberKey, id: `${memberKey}.0`, signingSeed, publicKey, port: 0, address }
    })
    await using old = await stranger(phone!, us!, protocol)
    if (protocol === undefined) old.send(frame({ ...HELLO, ...hello }))

    await vi.waitFor(() => expect(phoneOf(desk)).toMatchObject({ turnedAway: "wrong_version" }))
    expect(desk.status().outdated).toEqual([phoneOf(desk)?.id])
  },
)

test("a device with the members file of another cluster is reported as such, not as away", async () => {
  const { at, openAt } = await founded()
  const { membersFile } = at("phone")
  const text = readFileSync(membersFile, "utf8")
  writeFileSync(membersFile, text.replace(/[0-9a-f]{32}/, "f".repeat(32)))
  const [desk] = [await openAt("desk"), await openAt("phone")]

  await vi.waitFor(() => expect(phoneOf(desk)).toMatchObject({ turnedAway: "wrong_cluster" }))
  expect(desk.status().outdated).toBeUndefined()
})
