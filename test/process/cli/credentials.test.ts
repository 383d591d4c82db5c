// Every lasting credential can be listed and withdrawn: gateway clients, and open tickets.

import { expect, onTestFinished, test } from "vitest"

import { openSession } from "../../../src/index.ts"
import { lab, objectOf } from "./quorate.ts"

test("`devices` lists the gateway's clients until they are revoked on this device", async () => {
  const one = await lab()
  await one.loggedIn()
  const listed = async () => (await one.json("devices")).value["gateway_clients"]
  expect(await listed()).toEqual([])

  await one.run("gateway", "secret", "pixel-of-ada", "--pair", one.server.issuer)
  await one.run("gateway", "secret", "prometheus", "--look")
  await one.run("gateway", "secret", "Editor.2")

  expect((await one.run("devices")).stdout).toMatch(
    /Editor\.2, pixel-of-ada, prometheus\n.*--revoke/,
  )
  expect(await one.run("remove", "--compromised", "pixel-of-ada")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("gateway secret pixel-of-ada --revoke"),
  })
  expect((await one.run("gateway", "secret", "pixel-of-ada", "--revoke")).stdout).toContain(
    "no longer works on this device",
  )
  expect(await listed()).toEqual(["Editor.2", "prometheus"])
})

test(
  "`--pair` prints the code, but warns of a URL at which a phone can't reach the gateway",
  { tags: "long" },
  async () => {
    const one = await lab()
    await one.loggedIn()
    const gateway = one.start("gateway", "--listen", "127.0.0.1:0", "--json")
    const url = String(objectOf((await gateway.prints(/^\{.*\}$/m))[0])["url"])
    const warningFor = async (address: string): Promise<string> => {
      const { code, stderr, stdout } = await one.run(
        "gateway",
        "secret",
        "phone",
        "--pair",
        address,
      )
      expect({ code, ...objectOf(stdout) }).toMatchObject({ code: 0, gateway: address })
      return stderr
    }

    expect(await warningFor(url)).toContain("only this machine can reach")
    expect(await warningFor(one.server.issuer)).toContain("your gateway doesn't respond at")
    expect(await warningFor(url.replace("http:", "https:"))).toContain(
      "your gateway doesn't respond at",
    )
    gateway.process.kill()
    await gateway.ended
    expect(await warningFor(url)).toContain("nothing responds at")
  },
)

test("`status` shows an application's tickets until they are withdrawn or expire", async () => {
  const one = await lab()
  await one.loggedInWith("--listen", "127.0.0.1:0")
  const session = await openSession({ profile: one.profile })
  onTestFinished(() => session.close())
  const tickets = async () => (await one.json("status")).value["tickets"]

  const lasting = await session.invite()
  await (
    await session.invite({ expiresInMs: 1_000 })
  ).ended

  expect(await tickets()).toEqual([
    { expires_at: Math.floor(lasting.expiresAt / 1_000), pid: process.pid },
  ])
  expect((await one.run("status")).stdout).toContain(`To cancel it, end process ${process.pid}`)
  await lasting.withdraw()
  expect(await tickets()).toBeUndefined()
})

test("`status` no longer shows a ticket whose process was killed", { tags: "long" }, async () => {
  const one = await lab()
  await one.loggedInWith("--listen", "127.0.0.1:0")
  const invite = one.start("invite", "--reader")
  await invite.prints(/\S+\n/)
  expect((await one.json("status")).value["tickets"]).toMatchObject([{ pid: invite.process.pid }])

  invite.process.kill("SIGKILL")
  await invite.ended

  expect((await one.json("status")).value).not.toHaveProperty("tickets")
})
