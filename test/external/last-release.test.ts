// Two computers that can't connect share a login through a storage witness. An idle member doesn't
// read the storage, so it doesn't notice that the other one has left.

import { execFileSync } from "node:child_process"
import { mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { startAuthorizationServer } from "../../cluster/authorization-server/start.ts"
import { LocalNetwork } from "../../cluster/machines.ts"
import { removeFolder } from "../helpers/folders.ts"

test("`release` gives the login back after the other computer has left through the storage", async () => {
  const as = await startAuthorizationServer({ accessTokenTtlSeconds: 3_600 })
  onTestFinished(() => as.close())
  const directory = mkdtempSync(join(tmpdir(), "quorate-release-"))
  onTestFinished(() => removeFolder(directory))
  const network = await LocalNetwork.make(directory)
  onTestFinished(() => network.close())
  const port = Number(new URL(as.issuer).port)
  const desk = await network.machine("desk", 2, port)
  const laptop = await network.machine("laptop", 3, port)
  const [storage, file] = [join(directory, "quorate.git"), join(desk.home, "auth.json")]
  execFileSync("git", ["init", "--quiet", "--bare", storage])
  writeFileSync(file, JSON.stringify(await as.mint()))
  await desk.run(["init", "--issuer", as.issuer, "--client-id", as.clientId, "--key", "file"])
  await desk.run(["adopt", file, "--at", "/refresh_token", "--yes"])
  await desk.run(["witness", storage])
  const { stdout: ticket } = await desk.run(["invite"])
  await laptop.run(["up", "-", "--key", "file"], ticket)
  await laptop.run(["witness", storage])
  laptop.cable(false)
  await laptop.run(["token", "--force"])
  await desk.run(["token", "--force"])
  await laptop.run(["reset", "--yes"])

  const { stderr } = await desk.quorate("release", file).ended

  expect(stderr).toContain("because no other device or program uses it")
  expect((await desk.run(["release", file, "--yes"])).stdout).toContain("has its login back")
})
