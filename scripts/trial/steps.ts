/** The steps of the trial. Each one is a line of the report, also if it is skipped. */

import { execFileSync } from "node:child_process"
import { join } from "node:path"

import type { AuthorizationServer } from "../../cluster/authorization-server/start.ts"
import { isStorageWitness, publicKeyFromMemberId } from "../../src/core/refresh/state/member-id.ts"
import { nodeCrypto } from "../../src/io/crypto/node-crypto.ts"
import { isBucket } from "../../src/io/witness-storage/bucket-environment.ts"
import { CommandError, type Device } from "./device.ts"
import { type Report, Skipped, versionOf } from "./report.ts"

export interface Trial {
  readonly desk: Device
  readonly laptop: Device
  readonly folder: string
  readonly report: Report
  readonly server: AuthorizationServer
  /** How many refresh tokens the server has replaced, whether or not it has responded. */
  readonly rotations: () => number
  /** The hosted storage, if the user has given one. */
  readonly url: string | null
}

const LOOPBACK = ["--listen", "127.0.0.1:0"]

export async function runSteps(trial: Trial, isPacked: boolean): Promise<void> {
  const { desk, report, server, url } = trial
  const step = (name: string, isPossible: boolean, work: () => Promise<void>): Promise<boolean> =>
    report.step(name, async () => {
      if (!isPossible) throw new Skipped("it needs an earlier step")
      await work()
    })
  let clusterId = ""
  const init = async (key: string): Promise<void> => {
    const provider = ["--issuer", server.issuer, "--client-id", server.clientId]
    const made = await desk.run(["init", ...provider, ...LOOPBACK, "--key", key])
    clusterId = String(made["cluster_id"])
  }

  const hasKeychain = await step("store a key in the keychain", isPacked, () =>
    init("keychain").catch(nameUnknownKey(report)).catch(skipWithoutKeychain),
  )
  const key = hasKeychain ? "keychain" : "file"
  const hasLogin = await step(
    `log in and refresh, with the key in a ${key}`,
    isPacked,
    async () => {
      if (!hasKeychain) await init(key)
      await desk.run(["login", "--import", "-"], JSON.stringify(await server.mint()))
      await refresh(desk, server)
    },
  )
  await step("survive a kill during a refresh", hasLogin, () => killDuringRefresh(trial))
  const isPaired = await step("pair two devices", hasLogin, () => pair(trial, key))
  await step("refresh alone through a local git repository", isPaired, async () => {
    if (url !== null) throw new Skipped("the given storage is used instead")
    if (versionOf("git", "--version") === null) throw new Skipped("git isn't in the PATH")
    const repository = join(trial.folder, "witness.git")
    execFileSync("git", ["init", "--quiet", "--bare", repository], { stdio: "pipe" })
    await refreshAlone(trial, repository)
  })
  const storage = url === null ? "storage" : isBucket(url) ? "bucket" : "git repository"
  await step(`refresh alone through a hosted ${storage}`, isPaired, async () => {
    if (url === null) throw new Skipped("no URL was given")
    const names = await objectNames(desk, clusterId)
    const place = isBucket(url) ? "under the URL's key" : "under refs/quorate/"
    report.left(`in the ${storage}, ${place}, at most: ${names.join(", ")}`)
    await refreshAlone(trial, url)
  })
}

/** A keychain that responds too late may still store the key, whose name no profile has then. */
function nameUnknownKey(report: Report): (error: unknown) => never {
  return (error) => {
    if (error instanceof CommandError && error.code === "KEYCHAIN_LOCKED")
      report.left("possibly an unused entry of quorate in the keychain")
    throw error
  }
}

/** Only Linux may lack a keychain. Elsewhere that is what the trial should find. */
function skipWithoutKeychain(error: unknown): never {
  const isMissing = error instanceof CommandError && error.code === "KEYCHAIN_UNAVAILABLE"
  throw isMissing && process.platform === "linux" ? new Skipped(error.message) : error
}

/** Forces a refresh, and checks it at the server. */
async function refresh(device: Device, server: AuthorizationServer): Promise<void> {
  const before = server.counters().refreshes
  const { access_token: token } = await device.run(["token", "--force"])
  const headers = { authorization: `Bearer ${String(token)}` }
  const response = await fetch(server.userinfoEndpoint, { headers })
  await response.body?.cancel()
  const { refreshes, tokensSentTwice } = server.counters()
  if (tokensSentTwice > 0) throw new Error("a refresh token was sent twice")
  if (refreshes === before) throw new Error("the server has seen no refresh")
  if (!response.ok) throw new Error(`the access token gets HTTP ${response.status}`)
}

/** The server has rotated the token, and responds only after the command has died. */
async function killDuringRefresh({ desk, rotations, server }: Trial): Promise<void> {
  const before = rotations()
  server.knobs.delayAfterCommitMs = Infinity
  const command = desk.start(["token", "--force", "--json"])
  try {
    await command.until("its request", () => rotations() > before)
    await command.kill()
  } finally {
    server.knobs.delayAfterCommitMs = 0
  }
  // The first command may get the interrupted refresh's token. The second one needs its successor.
  await desk.run(["token", "--force"])
  await refresh(desk, server)
}

/** Without `run`, the inviter stays only for a few seconds, which a slow machine may exceed. */
async function pair({ desk, laptop, report }: Trial, key: string): Promise<void> {
  const member = desk.start(["run", "--json"])
  try {
    await member.until("its start", (output) => output.includes('"event":"started"'))
    const { ticket } = await desk.run(["invite"])
    await laptop
      .run(["join", "-", "--name", "laptop", "--key", key, ...LOOPBACK], `${String(ticket)}\n`)
      .catch(nameUnknownKey(report))
    await laptop.run(["token"])
  } finally {
    await member.kill()
  }
}

/** No process of one device runs while the other refreshes. */
async function refreshAlone({ desk, laptop, server }: Trial, url: string): Promise<void> {
  for (const device of [desk, laptop]) await device.run(["witness", "-"], `${url}\n`)
  for (const device of [laptop, desk, laptop]) {
    // `--force` accepts a token that the other device got about two seconds ago.
    await device.run(["token", "--force"])
    await refresh(device, server)
  }
}

/** The witness's object and each device's test object, as the product names them. */
async function objectNames(device: Device, clusterId: string): Promise<readonly string[]> {
  const { members } = (await device.run(["devices"])) as { members: readonly { id: string }[] }
  const nameOf = (what: string): string =>
    Buffer.from(nodeCrypto.digest(`storage witness ${what}`), "base64url").toString("hex")
  const keys = members
    .filter(({ id }) => !isStorageWitness(id))
    .map(({ id }) => publicKeyFromMemberId(id))
  return [nameOf(clusterId), ...keys.map((key) => `check-${nameOf(`${clusterId} ${key}`)}`)]
}
