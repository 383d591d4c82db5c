import { createServer, request } from "node:http"
import { type AddressInfo, connect, type Socket } from "node:net"

import { expect, onTestFinished, test, vi } from "vitest"

import { limitConnections } from "../src/connections.ts"

test("silent connections are closed to make room for others, but requests in progress are not", async () => {
  const server = createServer((asked, answer) => {
    if (asked.url === "/slow") answer.write("begun")
    else answer.end("done")
  })
  limitConnections(server, 4)
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => (server.closeAllConnections(), void server.close()))
  const { port } = server.address() as AddressInfo
  const ask = (path: string): Promise<string> =>
    new Promise((resolve, reject) => {
      const sent = request({ port, path, agent: false }, (answer) =>
        answer.once("data", (data) => resolve(String(data))),
      )
      sent.once("error", reject).end()
    })
  const silent = (): Promise<Socket> =>
    new Promise((resolve) => {
      const socket = connect(port, "127.0.0.1", () => resolve(socket)).on("error", () => {})
    })

  expect(await ask("/slow")).toBe("begun")
  const sockets = [await silent(), await silent(), await silent()]
  await silent()

  await vi.waitFor(() => expect(sockets.map(({ closed }) => closed)).toEqual([true, false, false]))
  expect(await ask("/")).toBe("done")
  expect(await ask("/slow")).toBe("begun")
  expect(await ask("/slow")).toBe("begun")
  expect(await ask("/slow")).toBe("begun")
  await expect(ask("/")).rejects.toMatchObject({ code: "ECONNRESET" })
})
