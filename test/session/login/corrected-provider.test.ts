// A profile takes another provider only while it has nothing to lose.

import { execFileSync } from "node:child_process"
import { join } from "node:path"

import { expect, test } from "vitest"

import { readSettings } from "../../../src/admin/settings.ts"
import { joinCluster, type ProviderOptions } from "../../../src/index.ts"
import { openProfileDirectory } from "../../../src/io/machine/profile.ts"
import { mockedServer, TOKENS } from "../../helpers/mocked-server.ts"
import { directory, open } from "../profiles.ts"

const MISMATCH = { code: "PROVIDER_MISMATCH" }
const cluster = { listen: ["/ip4/127.0.0.1/tcp/0"] }

async function withTypo(more: Partial<ProviderOptions> = {}) {
  const as = await mockedServer()
  const profile = directory()
  const provider = { issuer: as.issuer, clientId: "app" }
  const typo = await open({
    profile,
    name: "desk",
    cluster,
    provider: { ...provider, clientId: "ap", ...more },
  })
  return { as, profile, provider, typo }
}

test("a corrected provider keeps the device, and nothing of the old provider", async () => {
  const old = { clientSecret: "old-secret", revocationEndpoint: "https://old.example/revoke" }
  const { as, profile, provider, typo } = await withTypo(old)
  await typo.setProvider({ scope: "old-scope" })
  const [before] = typo.status().members
  await typo.close()

  const session = await open({ profile, provider })
  await session.login(TOKENS)
  await session.getToken({ mode: "force" })

  expect(session.status().members).toMatchObject([{ id: before?.id, name: "desk" }])
  expect(as.tokenRequests().map((form) => form.get("client_id"))).toEqual(["app"])
  const record = await readSettings(openProfileDirectory(profile))
  expect(record).toMatchObject(cluster)
  expect(JSON.stringify([record, as.asked])).not.toMatch(/old|"ap"/)
})

test("a provider isn't corrected while another session is open, and the hint says so", async () => {
  const { profile, provider, typo } = await withTypo()

  await expect(open({ profile, provider })).rejects.toMatchObject({
    ...MISMATCH,
    hint: expect.stringContaining("once its other sessions are closed"),
  })
  await typo.close()
  await expect(open({ profile, provider })).resolves.toBeDefined()
})

test.for(["a login", "a logout", "a second device"])(
  "a profile that has had %s rejects another provider, and the hint names the safe ways first",
  async (past) => {
    const { profile, provider, typo } = await withTypo()
    if (past === "a second device") {
      const { ticket } = await typo.invite()
      await joinCluster({ profile: directory(), ticket, key: "file", name: "laptop", ...cluster })
    } else await typo.login(TOKENS)
    if (past === "a logout") await typo.logout()
    await typo.close()

    await expect(open({ profile, provider })).rejects.toMatchObject({
      ...MISMATCH,
      hint: expect.stringMatching(/^to move.*`provider\.replaces`.*`profile`.*discards the login/),
    })
  },
)

test.for(["stays", "was removed"])("a storage witness that %s", { tags: "long" }, async (fate) => {
  const { profile, provider, typo } = await withTypo()
  const repository = join(directory(), "quorate.git")
  execFileSync("git", ["init", "--quiet", "--bare", repository])
  await typo.setWitnessStorage(`file://${repository}`)
  const witness = typo.status().members.find(({ name }) => name === "storage")
  if (fate === "was removed") await typo.removeMember(witness?.id ?? "")
  await typo.close()

  const session = await open({ profile, provider })
  await session.login(TOKENS)

  const expected = fate === "stays" ? "ok" : undefined
  await expect.poll(() => session.status().storageWitness).toBe(expected)
})
