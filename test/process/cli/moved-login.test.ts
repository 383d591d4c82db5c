// @module-tag long

import { expect, test } from "vitest"

import { Computer, namedServer } from "../../session/features/login/app-updates.ts"
import { open } from "../../session/profiles.ts"
import { lab } from "./quorate.ts"

test("a device without the application uses a moved login once init has given it the new provider", async () => {
  const [device, b] = [await lab(), await namedServer("b")]
  await device.loggedIn()
  const service = await open({ profile: device.profile, cluster: { listen: ["127.0.0.1:0"] } })
  const replaces = { issuer: device.server.issuer, clientId: "quorate-public" }
  const provider = { issuer: b.issuer, clientId: "app", replaces }
  const application = await new Computer().start(provider, await service.invite())
  await application.login(b.mint())
  await application.close()
  await service.close()

  expect(await device.run("token")).toMatchObject({
    stdout: "",
    stderr: expect.stringContaining("quorate init"),
  })
  expect(await device.run("init", "--issuer", b.issuer, "--client-id", "app")).toMatchObject({
    code: 0,
  })

  expect((await device.run("token", "--force")).stdout.trim()).toBe("of-b-at2")
})
