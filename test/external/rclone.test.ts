// rclone from Debian gets its tokens at the gateway's token endpoint. It runs where it can only
// reach this machine, so its calls to the storage service fail. The test checks the token that
// rclone then has in its file.

import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { LOOPBACK_ONLY, FORWARDER } from "../../cluster/machines.ts"
import { type Lab, lab } from "../process/cli/quorate.ts"
import type { CommandResult } from "../process/cli/run-here.ts"

const PORT = 7867
const TOKEN_URL = `http://127.0.0.1:${PORT}/oauth/token`

interface RcloneToken {
  readonly access_token: string
  readonly refresh_token: string
  readonly expiry: string
}

const tokenIn = (file: string): RcloneToken =>
  JSON.parse(/^token = (.*)$/m.exec(readFileSync(file, "utf8"))?.[1] ?? "{}") as RcloneToken

/** Writes the file of an rclone that was last used long ago. */
function writeSettings(one: Lab, name: string, kind: string, refreshToken: string): string {
  const token = { access_token: "old", token_type: "Bearer", refresh_token: refreshToken }
  const lines = [
    "[files]",
    `type = ${kind}`,
    "client_id = its-own",
    "client_secret = its-own-too",
    `token_url = ${TOKEN_URL}`,
    ...(kind === "onedrive" ? ["drive_id = d", "drive_type = personal"] : []),
    `token = ${JSON.stringify({ ...token, expiry: "2020-01-01T00:00:00Z" })}`,
  ]
  return one.file(name, `${lines.join("\n")}\n`)
}

/**
 * Lets rclone use its storage service, so that it needs a token. @param socket that of the gateway.
 */
async function useRclone(one: Lab, file: string, socket: string): Promise<void> {
  const patience = ["--retries", "1", "--low-level-retries", "1", "--contimeout", "2s"]
  await onlyWithGateway(one, socket, "rclone", "--config", file, ...patience, "about", "files:")
}

/** Runs a command where it can only reach the gateway. */
async function onlyWithGateway(
  one: Lab,
  socket: string,
  ...command: readonly string[]
): Promise<CommandResult> {
  const script = `"$1" -e "$2" "$3" "$4" & door=$!; sleep 1; shift 4; "$@"; kill $door`
  const door = [process.execPath, FORWARDER, String(PORT), socket]
  const before = one.command
  one.command = ["unshare", ...LOOPBACK_ONLY, "sh", "-c", script, "sh", ...door]
  const running = one.start(...command)
  one.command = before
  return running.ended
}

test.each(["box", "onedrive", "dropbox"])(
  "two copies of rclone for %s share a login, and have only placeholders themselves",
  async (kind) => {
    const one = await lab({ accessTokenTtlSeconds: 3_600 })
    await one.loggedIn()
    const socket = join(one.directory, "gateway.sock")
    await one.start("gateway", "--listen", `unix:${socket}`).prints(/listening at unix:/)
    const files = []
    for (const name of ["desk", "laptop"]) {
      const { stdout } = await one.run("gateway", "secret", name, "--refresh-token")
      files.push({
        placeholder: stdout.trim(),
        file: writeSettings(one, name, kind, stdout.trim()),
      })
    }

    await Promise.all(files.map(({ file }) => useRclone(one, file, socket)))

    const { value } = await one.json("token")
    for (const { file, placeholder } of files)
      expect(tokenIn(file)).toMatchObject({
        access_token: value["access_token"],
        refresh_token: placeholder,
      })
    expect(one.server.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
  },
)

test("rclone can still use its login after quorate has adopted it", async () => {
  const one = await lab({ accessTokenTtlSeconds: 3_600 })
  await one.setUp()
  const socket = join(one.directory, "gateway.sock")
  await one.start("gateway", "--listen", `unix:${socket}`).prints(/listening at unix:/)
  const { refresh_token: own } = await one.server.mint()
  const file = writeSettings(one, "rclone.conf", "box", own)
  const text = readFileSync(file, "utf8").replace("its-own\n", "quorate-public\n")
  const { tokenEndpoint } = one.server
  writeFileSync(file, text.replace(/client_secret.*\n/, "").replace(TOKEN_URL, tokenEndpoint))

  // `adopt` rejects a gateway behind a relay, because it asks the gateway itself. Here rclone needs
  // such a relay.
  const [, port = ""] = await one.start("gateway", "--listen", "0").prints(/listening at \S+:(\d+)/)
  const adopted = await one.run("adopt", file, "--yes", "--gateway", `http://127.0.0.1:${port}`)
  expect(adopted).toMatchObject({ code: 0 })
  writeFileSync(
    file,
    readFileSync(file, "utf8").replace(`127.0.0.1:${port}/`, `127.0.0.1:${PORT}/`),
  )
  await useRclone(one, file, socket)

  const { value } = await one.json("token")
  expect(tokenIn(file).access_token).toBe(value["access_token"])
  expect(tokenIn(file).refresh_token).toMatch(/^quorate-refresh-/)
  expect(value).toMatchObject({ epoch: 1, generation: 2 })
  expect(one.server.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
})
