// A sandbox forbids sockets, while a healthy primary process runs outside it.

import net from "node:net"

import { expect, test } from "vitest"

import { describeError } from "../../../../src/index.ts"
import { replaceIn } from "../../../io/machine/imitated.ts"
import { loggedIn, open, server } from "../../profiles.ts"

test("a process that may not connect names the restriction, and works once it is lifted", async () => {
  const { profile } = await loggedIn(await server())
  const { createConnection } = net
  let isDenied = true
  replaceIn(net, {
    createConnection: (options: net.NetConnectOpts) =>
      isDenied && "path" in options && options.path
        ? new net.Socket().destroy(Object.assign(new Error("denied"), { code: "EPERM" }))
        : createConnection(options),
  })
  const inside = await open({ profile })

  const error = await inside.getToken({ mode: "force" }).catch((thrown: unknown) => thrown)

  expect(error).toMatchObject({ code: "NO_VALID_TOKEN", statusCause: "host_denied" })
  expect(describeError(error).action).toContain("sandbox")
  await expect(inside.logout()).rejects.toMatchObject({ statusCause: "host_denied" })
  isDenied = false
  await expect.poll(() => inside.status().cause).toBeNull()
  expect((await inside.getToken({ mode: "force" })).generation).toBeGreaterThan(1)
})
