// A profile takes another provider only while it has nothing to lose.

import { execFileSync, spawn } from "node:child_process"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"

import { expect, onTestFinished, test } from "vitest"

import { readSettings } from "../../../../src/admin/settings.ts"
import { joinCluster, type ProviderOptions } from "../../../../src/index.ts"
import { MOVE_PREFIX, openProfileDirectory } from "../../../../src/io/machine/profile.ts"
import { mockedServer, TOKENS } from "../../../helpers/mocked-server.ts"
import { isPosix } from "../../../helpers/portable.ts"
import { directory, open } from "../../profiles.ts"

const MISMATCH = { code: "PROVIDER_MISMATCH" }
const INDEX = new URL("../../../../src/index.ts", import.meta.url).href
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
  const record = await readSettings(profile)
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

test("a profile keeps its provider while an interrupted move may have its only login", async () => {
  const { profile, provider, typo } = await withTypo()
  await typo.close()
  const { gatewayClients } = openProfileDirectory(profile)
  mkdirSync(gatewayClients, { recursive: true })
  writeFileSync(join(gatewayClients, `${MOVE_PREFIX}program`), "")

  await expect(open({ profile, provider })).rejects.toMatchObject(MISMATCH)
})

test.runIf(isPosix).for(["has ended", "still runs"])(
  "a suspended login fails if a program that %s has changed the provider",
  { tags: "long" },
  async (other) => {
    const as = await mockedServer()
    const profile = directory()
    const provider = { issuer: as.issuer, clientId: "app" }
    const options = JSON.stringify({ profile, key: "file", provider })
    // Without a terminal the system may ignore the stop signal, so the program blocks itself.
    const program = `const { openSession } = await import(${JSON.stringify(INDEX)})
      const session = await openSession(${options})
      const log = (error) => console.log(error.code)
      const kill = process.kill.bind(process)
      process.kill = (pid, signal) => {
        if (signal !== "SIGTSTP") return kill(pid, signal)
        console.log("suspended")
        process.getBuiltinModule("node:fs").readFileSync(0)
      }
      await session.ensureLogin({ openBrowser: () => console.log("asked") }).catch(log)
      await session.getToken().catch(log)
      await session.close()`
    const child = spawn(process.execPath, ["--input-type=module", "-e", program])
    onTestFinished(() => void child.kill("SIGKILL"))
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
    await lines.next()
    child.kill("SIGTSTP")
    await lines.next()
    const second = await open({ profile, provider: { ...provider, clientId: "other" } })
    if (other === "has ended") await second.close()

    child.stdin.end()

    for (const call of ["ensureLogin", "getToken"])
      expect((await lines.next()).value, call).toBe(MISMATCH.code)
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
