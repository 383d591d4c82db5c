/** For tests: two devices with real files and sockets, of which the voter can be closed. */

import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"

import { expect } from "vitest"

import type {
  AuthorizationServer,
  AuthorizationServerOptions,
} from "../../../../cluster/authorization-server/start.ts"
import {
  joinCluster,
  type LoginOptions,
  type Session,
  type SessionOptions,
  type Token,
} from "../../../../src/index.ts"
import { isStandbyId } from "../../../../src/session/profile/standby/files.ts"
import { visit } from "../../../process/cli/person.ts"
import { directory, open, server } from "../../profiles.ts"

const LISTEN = ["127.0.0.1:0"]

export function inBrowser(session: Session, options: LoginOptions = {}): Promise<Token> {
  return session.login({ ...options, way: "browser", openBrowser: (url) => void visit(url) })
}

export interface Device {
  readonly profile: string
  readonly session: Session
}

export async function oneDevice(
  as: AuthorizationServer,
  login: LoginOptions = {},
  options: Partial<SessionOptions> = {},
): Promise<Device> {
  const profile = directory()
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const session = await open({
    profile,
    provider,
    name: "desk",
    cluster: { listen: LISTEN },
    ...options,
  })
  await inBrowser(session, login)
  return { profile, session }
}

/** The desk votes. The laptop has no quorum without it. */
export async function twoDevices(
  serverOptions: AuthorizationServerOptions = {},
  login: LoginOptions = {},
  laptopOptions: Partial<SessionOptions> = {},
): Promise<{ as: AuthorizationServer; desk: Device; laptop: Device }> {
  const as = await server(serverOptions)
  const desk = await oneDevice(as, login)
  const profile = directory()
  const { ticket } = await desk.session.invite()
  await joinCluster({ profile, ticket, key: "file", name: "laptop", listen: LISTEN })
  const session = await open({ profile, ...laptopOptions })
  await session.getToken()
  return { as, desk, laptop: { profile, session } }
}

/** Closes the desk without letting the laptop take the vote, and opens the laptop again. */
export async function cutOff(
  desk: Device,
  laptop: Device,
  options: Partial<SessionOptions> = {},
): Promise<Session> {
  await laptop.session.close()
  await desk.session.close()
  const session = await open({ profile: laptop.profile, ...options })
  expect(session.status().quorum).toBe(false)
  return session
}

/** The IDs of the standby logins whose files are in this profile. */
export function standbyIds(profile: string): readonly string[] {
  const folder = join(profile, "standby")
  return existsSync(folder) ? readdirSync(folder).filter(isStandbyId) : []
}

export async function isAccepted(
  as: AuthorizationServer,
  { accessToken }: Token,
): Promise<boolean> {
  const headers = { authorization: `Bearer ${accessToken}` }
  const response = await fetch(as.userinfoEndpoint, { headers })
  await response.arrayBuffer()
  return response.ok
}
