// Programs that were adopted with `--gateway` have the port of another gateway in their files.

import { once } from "node:events"
import { createServer } from "node:http"
import { type AddressInfo, Server } from "node:net"
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { followGateway } from "../src/gateway-proof.ts"
import { gatewayUrlsInFiles, localGatewayPorts } from "../src/other-ports.ts"
import { freePort } from "../../../cluster/free-port.ts"
import { directory } from "../../../test/session/profiles.ts"
import { served } from "./gateways.ts"

test("local ports are found in programs' files, even in JSON with escaped slashes", () => {
  const folder = directory()
  const [plain, json] = [join(folder, "rclone.conf"), join(folder, "token.json")]
  writeFileSync(
    plain,
    `[a]
token_url = http://127.0.0.1:7900/oauth/token?before=https://a.example/oauth/token
[b]
token_url = http://localhost:7901/oauth/token
[c]
token_url = https://127.0.0.1:7902/oauth/token
[d]
token_url = http://gateway.example:7903/oauth/token
`,
  )
  writeFileSync(json, String.raw`{"token_uri":"http:\/\/127.0.0.1:7904\/oauth\/token"}`)

  const files = [plain, join(folder, "gone"), json]

  expect(localGatewayPorts(gatewayUrlsInFiles(files))).toEqual([7900, 7901, 7904])
  expect(gatewayUrlsInFiles(files)).not.toContain("http://gateway.example:7903")
  expect(gatewayUrlsInFiles([json])).toEqual(["http://127.0.0.1:7904"])
})

test("a gateway also answers at other ports, and leaves the ports of other programs alone", async () => {
  const other = createServer((_, answer) => answer.end("another program"))
  await new Promise<void>((resolve) => other.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => void other.close())
  const [free, taken] = [await freePort(), (other.address() as AddressInfo).port]

  const { gateway } = await served({ otherPorts: [free, taken] })

  const at = async (port: number): Promise<string> => {
    const answer = await fetch(`http://127.0.0.1:${port}/healthz`, {
      headers: { connection: "close" },
    })
    return answer.text()
  }
  expect(await at(free)).toBe(await at(Number(new URL(gateway.url).port)))
  expect(await at(taken)).toBe("another program")
  await gateway.close()
  await expect(at(free)).rejects.toThrow("fetch failed")
})

test("a gateway answers at a port again that is freed only after the request for it has ended", async () => {
  const port = await freePort()
  const url = `http://127.0.0.1:${port}`
  await served({ otherPorts: [port], proofKeys: () => ["the user's key"] })
  const request = new AbortController()
  await followGateway(url, "the user's key", request.signal)
  const other = createServer().listen(port, "127.0.0.1")
  await once(other, "listening")
  const listen = vi.spyOn(Server.prototype, "listen")
  onTestFinished(() => listen.mockRestore())

  request.abort()
  await vi.waitFor(() => expect(listen).toHaveBeenCalled())
  other.close()

  await vi.waitFor(async () => expect((await fetch(`${url}/healthz`)).status).toBe(200))
})
