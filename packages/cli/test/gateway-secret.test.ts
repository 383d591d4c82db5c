import { PassThrough } from "node:stream"
import { text } from "node:stream/consumers"

import { expect, test } from "vitest"

import { secret } from "../src/commands/gateway/gateway-secret.ts"
import type { Context } from "../src/context.ts"
import { Output } from "../src/terminal/output.ts"
import { ClientFiles, ALL_RIGHTS } from "../../gateway/src/clients.ts"
import { openProfileDirectory } from "../../../src/io/machine/profile.ts"
import { directory } from "../../../test/session/profiles.ts"

test("`gateway secret --look` prints a credential that can only read, not the client's secret", async () => {
  const profile = directory()
  const printed = async (options: Parameters<typeof secret>[2]): Promise<string> => {
    const stdout = new PassThrough()
    const streams = { stdout, stderr: new PassThrough() } as unknown as typeof process
    const context = { output: new Output(false, streams), profile }
    await secret({ ...context, signal: new AbortController().signal }, "prometheus", options)
    return (await text(stdout.end())).trim()
  }

  const pass = await printed({ look: true })
  const whole = await printed({})

  const clients = new ClientFiles(openProfileDirectory(profile).gatewayClients)
  expect(clients.clientWithSecret(pass)).toMatchObject({ name: "prometheus", rights: ["look"] })
  expect(clients.clientWithSecret(whole)).toMatchObject({ name: "prometheus", rights: ALL_RIGHTS })
})

test("a read-only gateway secret can't be limited to one account, because it opens the whole dashboard", async () => {
  const context = {
    output: {},
    profile: "",
    store: { cluster: {}, key: "k" },
  } as unknown as Context

  const printed = secret(context, "customer", { look: true, opens: ["acme"] })

  await expect(printed).rejects.toMatchObject({ kind: "usage" })
})
