// A cluster that was founded with a members file. Its applications name the file at each start.

import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { createProfiles } from "../../cluster/harness/founding.ts"
import { loopback } from "../../cluster/harness/links.ts"
import { freePorts } from "../../cluster/free-port.ts"
import type { Session } from "../../src/index.ts"
import { copyProfile } from "../helpers/folders.ts"
import { directory, open } from "./profiles.ts"

const PROVIDER = { tokenEndpoint: "http://127.0.0.1:9/token", clientId: "client" }

test(
  "a founding member that has lost its store joins again under a new id, with the same members file",
  { tags: "long" },
  async () => {
    const names = ["first", "second", "third"]
    const ports = await freePorts(names.length)
    const founded = await createProfiles(names, PROVIDER, (_, to) =>
      loopback(ports[names.indexOf(to)] ?? 0),
    )
    onTestFinished(() => founded.remove())
    const at = (name: string) => {
      const directory = founded.directories.get(name)
      if (directory === undefined) throw new Error(`there is no ${name}`)
      return directory
    }
    const openAt = (name: string, profile = at(name).path): Promise<Session> =>
      open({ profile, provider: PROVIDER, cluster: { members: at(name).membersFile } })
    const [, , third] = await Promise.all(names.map((name) => openAt(name)))
    await vi.waitFor(() => expect(third?.status().quorum).toBe(true))
    await third?.close()
    const copy = directory()
    copyProfile(at("third").path, copy)

    const copied = await openAt("third", copy)
    const own = (session: Session) => session.status().members.find(({ self }) => self)?.id
    await vi.waitFor(() => expect(own(copied)).toMatch(/\.2$/))
    await copied.close()
    const again = await openAt("third", copy)

    await vi.waitFor(() => expect(own(again)).toMatch(/\.2$/))
    const text = readFileSync(at("third").membersFile, "utf8")
    const members = join(directory(), "members.json")
    writeFileSync(members, text.replace(/[0-9a-f]{32}/, "f".repeat(32)))
    await again.close()
    await expect(open({ profile: copy, cluster: { members } })).rejects.toMatchObject({
      code: "INVALID_OPTIONS",
      message: expect.stringContaining("a different cluster"),
    })
  },
)
