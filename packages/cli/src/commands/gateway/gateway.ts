/**
 * `gateway`: hosts the member like `run`, and also serves the login over HTTP. Parses the gateway's
 * options.
 */

import { errorCodeOrNull } from "#base/errors"
import {
  addUserLogin,
  DEFAULT_CLIENT,
  gatewayClientsFolder,
  KeyedClients,
  parseListenAddress,
  readOrCreateClientSecret,
  readTls,
  refuseClearText,
  userLogins,
} from "#gateway/clients"
import {
  adoptedPrograms,
  currentAddress,
  followGateway,
  gatewayIdentityKey,
  gatewaysOfProgram,
  identifyGateway,
  localGatewayPorts,
} from "#gateway/programs"
import {
  type Gateway,
  type GatewayOptions,
  parseUpstream,
  startGateway,
  UserClients,
} from "#gateway"
import { type FleetSessionOptions, readFleetKeys } from "#fleet"
import { openProfileDirectory, profileDirectory } from "#profile"
import { openAccounts } from "#api/open"
import { openSession } from "#api/open"
import type { Session } from "#api/types"
import type { Context } from "../../context.ts"
import { cliUsageError } from "../../failure.ts"
import { eventPrinter, host, stoppedBy, type Tell, untilStopped } from "../../foreground.ts"
import { withSessionUntilDone, requireProfile } from "../../with-session.ts"
import { defaultRedirectUri, readProfileIssuer } from "../login/redirect.ts"
import { keepGatewayRunning } from "./one-gateway.ts"
import { showDashboard } from "./show-dashboard.ts"

interface GatewayCommandOptions {
  readonly untilStdinEnds?: boolean
  readonly listen?: string
  readonly allowHost?: readonly string[]
  readonly allowOrigin?: readonly string[]
  readonly tlsCert?: string
  readonly tlsKey?: string
  readonly upstream?: string
  /** How long the API may be silent, in ms. */
  readonly upstreamTimeout?: number
}

/**
 * How long the API may be silent by default, in ms. A language model may think for minutes before
 * it answers.
 */
const UPSTREAM_MS = 300_000

export async function gateway(outer: Context, typed: GatewayCommandOptions): Promise<void> {
  const context = untilStopped(outer, typed.untilStdinEnds)
  const { output, profile, signal, store } = context
  const options = checkedOptions(typed)
  const tell = eventPrinter(output)
  const ended = new AbortController()
  const serve = async (session: Session, storage: LoginSource): Promise<void> => {
    const listen = (): Promise<Gateway> =>
      listening(session, context, { ...options, ...storage }, tell)
    const served = await listen().catch(async (error: unknown) => {
      const { place } = options
      if (store || errorCodeOrNull(error) !== "CANNOT_LISTEN" || place.type === "unix") throw error
      if (await isServedAlready(typed)) return null
      // The user's gateway may only have this port because an adopted program's file names it.
      await followGateway(`http://127.0.0.1:${place.port}`, gatewayIdentityKey(), ended.signal)
      return listen()
    })
    if (served === null) {
      // If the process with the other gateway ends, this one may take over.
      const takeOver = (url: string): Promise<Gateway> =>
        listenForPrograms(session, context, url, tell)
      await Promise.all([keepGatewayRunning(takeOver, signal, tell), host(session, context, tell)])
      return
    }
    try {
      const { dashboard } = served
      // Only shown in a terminal, because a service's output is stored, and others may read it.
      if (dashboard !== null && output.drawable) showDashboard(output, dashboard)
      await host(session, context, tell)
    } finally {
      await served.close()
    }
  }
  if (store) await serveStore(store, serve)
  else {
    requireProfile(profile)
    readOrCreateClientSecret(openProfileDirectory(profile).gatewayClients, DEFAULT_CLIENT)
    const serveUser = (session: Session): Promise<void> =>
      serve(session, userGatewayOptions(profile))
    await withSessionUntilDone(context, serveUser, true).finally(() => ended.abort())
  }
  tell(stoppedBy(signal))
}

/**
 * True if this process can't listen because this user's gateway already runs in another process.
 * That one serves this login too, and will do whatever its options are, if the user named none.
 */
async function isServedAlready(typed: GatewayCommandOptions): Promise<boolean> {
  const hasOnlyDefaults = Object.keys(typed).every((name) => name === "untilStdinEnds")
  return hasOnlyDefaults && (await identifyGateway(currentAddress())) === "own"
}

async function listening(
  session: Session,
  context: Context,
  options: GatewayOptions,
  tell: Tell,
): Promise<Gateway> {
  // The user has registered the redirect URI of `quorate login`.
  const redirectUri = async (): Promise<string> =>
    defaultRedirectUri(await readProfileIssuer(context))
  const served = await startGateway(session, { ...options, redirectUri })
  const { url } = served
  const { accounts } = options
  const directory = accounts?.clientFiles?.(accounts.own)
  const clients = directory === undefined ? {} : { clients: directory }
  tell({ json: { event: "listening", url, ...clients }, text: `listening at ${url}` })
  return served
}

/**
 * Starts the gateway for the programs of all the user's logins.
 *
 * @throws QuorateError `CANNOT_LISTEN`
 */
export async function listenForPrograms(
  session: Session,
  context: Context,
  url: string,
  tell: Tell,
): Promise<Gateway> {
  const { host: listen } = new URL(url)
  const programs = userLogins().flatMap((login) => adoptedPrograms(profileDirectory(login)))
  const otherPorts = localGatewayPorts(programs.flatMap(gatewaysOfProgram))
  const options = {
    ...checkedOptions({ listen }),
    ...userGatewayOptions(context.profile),
    otherPorts,
  }
  return listening(session, context, options, tell)
}

/** The options of a gateway that depend on where its logins are stored. */
type LoginSource = Pick<GatewayOptions, "accounts" | "clients" | "proofKeys" | "stateDb">
/**
 * A profile's gateway also serves the user's other logins. A client can only use the login that its
 * secret or placeholder belongs to.
 */
function userGatewayOptions(profile: string): LoginSource {
  const { path, stateDb } = openProfileDirectory(profile)
  addUserLogin(path)
  const clients = new UserClients(path)
  const open = (login: string): Promise<Session> => openSession({ profile: login })
  return {
    clients,
    stateDb,
    accounts: { own: clients.own, open, clientFiles: gatewayClientsFolder },
    proofKeys: () => [gatewayIdentityKey()],
  }
}

async function serveStore(
  { cluster, key }: FleetSessionOptions,
  serve: (session: Session, known: LoginSource) => Promise<void>,
): Promise<void> {
  const { account: own = "default", ...store } = cluster
  const accounts = await openAccounts({ cluster: store, key })
  try {
    const clients = new KeyedClients(await readFleetKeys(key))
    const open = (name: string): Promise<Session> => accounts.open(name)
    await serve(await open(own), { clients, stateDb: null, accounts: { own, open } })
  } finally {
    // `close` waits for answers in progress.
    await accounts.close()
  }
}

/** Checks the options before anything is opened. @throws QuorateError kind `usage`. */
function checkedOptions(typed: GatewayCommandOptions): Omit<GatewayOptions, "clients" | "stateDb"> {
  const { allowHost: hosts = [], allowOrigin = [], listen = new URL(currentAddress()).host } = typed
  const place = parseListenAddress(listen)
  if (place === null) throw cliUsageError("--listen must be PORT, HOST:PORT or unix:PATH")
  const { tlsCert: certificate, tlsKey: key } = typed
  if ((certificate === undefined) !== (key === undefined))
    throw cliUsageError("--tls-cert and --tls-key must be used together")
  const tls = certificate === undefined || key === undefined ? null : readTls(certificate, key)
  refuseClearText(place, tls)
  const { upstream: url, upstreamTimeout: silenceMs = UPSTREAM_MS } = typed
  return {
    place,
    tls,
    hosts: hosts.map(hostOf),
    origins: allowOrigin.map(originOf),
    upstream: url === undefined ? null : { url: parseUpstream(url), silenceMs },
  }
}

function hostOf(name: string): string {
  if (/^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?$/.test(name)) return name
  throw cliUsageError("--allow-host must be a name without a port, such as gateway.example")
}

/**
 * Extensions and desktop shells have URL schemes of their own. `URL` returns no origin for those.
 */
function originOf(text: string): string {
  const isOrigin = /^https?:/i.test(text)
    ? URL.parse(text)?.origin === text
    : /^[a-z][a-z0-9+.-]*:\/\/[A-Za-z0-9.:-]+$/.test(text)
  if (isOrigin) return text
  throw cliUsageError(
    "--allow-origin must be an origin, such as https://app.example, with nothing after it",
  )
}
