// @module-tag long

// A first login from the dashboard of `quorate gateway`.

import { expect, test, vi } from "vitest"

import { visit } from "../cli/person.ts"
import { lab } from "../cli/quorate.ts"
import { CLIENT_ID, registeredServer } from "./registered-server.ts"
import { place } from "./user.ts"

test("the dashboard logs in at a server that compares the whole redirect URI", async () => {
  // Only a native client may use any port.
  const { issuer } = await registeredServer({ client: { application_type: "web" } })
  const one = await lab()
  // Without a display, the login would use the device flow.
  one.environment = place()
  await one.run("init", "--issuer", issuer, "--client-id", CLIENT_ID)
  const gateway = one.start("gateway", "--listen", "127.0.0.1:0")
  const [, url = ""] = await gateway.prints(/listening at (\S+)/)
  const post = async (path: string, secret = ""): Promise<Readonly<Record<string, string>>> => {
    const response = await fetch(`${url}/dashboard/${path}`, {
      method: "POST",
      headers: { authorization: `Bearer ${secret}` },
      body: JSON.stringify({ do: "log-in", here: true }),
    })
    return (await response.json()) as Record<string, string>
  }
  const { key } = await post("enter", (await one.run("gateway", "secret")).stdout.trim())

  // The login of another test file may have the port for a moment.
  const prompt = await vi.waitFor(async () => {
    const begun = await post("do", key)
    expect(Object.keys(begun)).toEqual(["beganAtMs", "url", "code"])
    return begun
  })

  expect(await visit(prompt["url"] ?? "")).toMatchObject({ status: 200 })
  expect(await one.run("token")).toMatchObject({ code: 0 })
})
