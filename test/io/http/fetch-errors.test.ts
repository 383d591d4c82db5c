// What users are told when Node's own `fetch` fails, as it does in `session.fetch`.

import { once } from "node:events"
import { type AddressInfo, createServer } from "node:net"

import { expect, test } from "vitest"

import { describeError } from "../../../src/core/status/describe-error.ts"

test.for([
  ["before its response", ""],
  ["within the body", "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\npart"],
  [
    "within a body that ends it",
    "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 9\r\n\r\n",
  ],
] as const)("a server that closes the connection %s is no internal error", async ([, said]) => {
  await using server = createServer((socket) => socket.once("data", () => socket.end(said)))
  await once(server.listen(0, "127.0.0.1"), "listening")

  const error = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
    .then((response) => response.text())
    .catch((thrown: unknown) => thrown)

  expect(describeError(error).detail).toContain("the server cannot be reached")
})
