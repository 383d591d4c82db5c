/** A device with a gateway but no login yet, and an rclone that has one. */

import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import type { AuthorizationServerOptions } from "../../../cluster/authorization-server/start.ts"
import { formatReplayPolicy } from "../../../src/core/oauth/policy.ts"
import { remotesIn } from "../../../packages/gateway/src/program-file.ts"
import { gatewayIdentityKey } from "../../../packages/gateway/src/user-gateway.ts"
import type { Session } from "../../../src/index.ts"
import { gatewayOf } from "../../../packages/gateway/test/gateways.ts"
import { open } from "../../session/profiles.ts"
import { type Lab, lab } from "./quorate.ts"

export interface Adopting {
  readonly one: Lab
  /** The gateway's address, as an option. */
  readonly at: readonly [string, string]
  readonly session: Session
  /**
   * Closes the session and the gateway while `work` runs, then opens both again at the same port.
   */
  readonly whileClosed: <T>(
    work: () => Promise<T>,
  ) => Promise<{ readonly session: Session; readonly result: T }>
  /** Returns a file with a new login whose access token has expired. */
  readonly settings: (name: string) => Promise<{ readonly file: string; readonly was: string }>
}

export async function adoptingLab(options: AuthorizationServerOptions = {}): Promise<Adopting> {
  const one = await lab({ accessTokenTtlSeconds: 3_600, ...options })
  const replayPolicy = formatReplayPolicy(options.replayPolicy ?? { type: "strict" })
  const provider = { issuer: one.server.issuer, clientId: "quorate-public", replayPolicy }
  const gatewayOptions = {
    clients: join(one.profile, "gateway"),
    proofKeys: () => [gatewayIdentityKey()],
  }
  let session = await open({ profile: one.profile, provider })
  let gateway = await gatewayOf(session, gatewayOptions)
  const whileClosed: Adopting["whileClosed"] = async (work) => {
    const port = Number(new URL(gateway.url).port)
    await gateway.close()
    await session.close()
    const result = await work()
    session = await open({ profile: one.profile })
    const place = { type: "tcp", host: "127.0.0.1", port } as const
    gateway = await gatewayOf(session, { ...gatewayOptions, place })
    return { session, result }
  }
  const settings: Adopting["settings"] = async (name) => {
    const { refresh_token: was } = await one.server.mint()
    const token = { access_token: "old", token_type: "Bearer", refresh_token: was }
    const line = JSON.stringify({ ...token, expiry: "2020-01-01T00:00:00Z" })
    const { tokenEndpoint } = one.server
    const text = `# mine\n[files]\ntype = box\nclient_id = quorate-public\ntoken_url = ${tokenEndpoint}\ntoken = ${line}\n`
    return { file: one.file(name, text), was }
  }
  return { one, at: ["--gateway", gateway.url], session, settings, whileClosed }
}

/** Refreshes as rclone does and saves the response. Returns the HTTP status. */
export async function refreshLikeRclone(file: string): Promise<number> {
  const text = readFileSync(file, "utf8")
  const [remote] = remotesIn(text)
  const { refreshToken = "", tokenUrl } = remote ?? {}
  const body = new URLSearchParams({
    grant_type: "refresh_token",
    client_id: "quorate-public",
    refresh_token: refreshToken,
  })
  const response = await fetch(tokenUrl ?? "", { method: "POST", body })
  const answer = (await response.json()) as { readonly refresh_token?: string }
  const { refresh_token: next = refreshToken } = answer
  writeFileSync(file, text.replace(refreshToken, next))
  return response.status
}
