/**
 * What follows `invite --ssh`. A machine that can be reached only over SSH gets new tokens only
 * through a storage witness, and nobody is at its terminal to be asked for the URL.
 */

import { otherDevices } from "#plugin/devices"
import type { ClusterStatus, Joiner, Session } from "#api/types"
import { waitUntil, waitUntilCaughtUp } from "#plugin/wait"
import type { Context } from "../../context.ts"
import { canAsk } from "../../terminal/confirm.ts"
import type { LogInStandby } from "../login/standby.ts"
import { askForStorage, offerFallback } from "./offer-fallback.ts"
import type { SshHost } from "./ssh-host.ts"

/** How long a member may take to notice that the tunnel has closed, in ms. */
const CLOSING_MS = 1_000
/** How long the two members get to connect without the tunnel, in ms. */
const DIRECT_MS = 5_000

const NEW_STORAGE = [
  "A storage witness is an empty private git repository, through which two devices take turns. It holds only encrypted data. Both need access to it.",
  "Its URL, such as git@HOST:YOU/quorate.git, or Enter to skip:",
].join("\n")

/**
 * Closes the tunnel once the new device has the login. That must come before the session closes,
 * or this device might hand its vote to one that it can't reach again.
 *
 * @returns true if the two don't connect without it.
 */
export async function closeTunnel(
  session: Session,
  host: SshHost,
  joiner: Joiner,
  signal: AbortSignal,
): Promise<boolean> {
  const prefix = `${joiner.did.slice("did:key:".length)}.`
  const isConnected = ({ members }: ClusterStatus): boolean =>
    members.some(({ connected, id }) => connected && id.startsWith(prefix))
  // The new device has restarted its member, so this one may be pausing between its attempts.
  session.resume()
  await waitUntilCaughtUp(session, joiner, signal)
  await host.disconnect()
  await waitUntil(session, signal, CLOSING_MS, (status) => !isConnected(status))
  session.resume()
  return !(await waitUntil(session, signal, DIRECT_MS, isConnected))
}

export interface SshJoin {
  readonly host: SshHost
  /** True if the machine was connected only through the tunnel. */
  readonly isCutOff: boolean
  readonly status: ClusterStatus
}

/** Like {@link offerFallback}, but sets a storage witness up on both machines. */
export async function offerFallbackOverSsh(
  context: Context,
  { host, isCutOff, status }: SshJoin,
  logIn: LogInStandby,
): Promise<void> {
  const { output } = context
  const setUpThere = (url: string): Promise<void> => host.setUpWitness(url)
  // Only two devices take turns through a storage witness.
  const isPair = otherDevices(status).filter(({ capability }) => capability === "full").length === 1
  const cutOff = `${host.name} was reached only through SSH, and that connection has ended`
  if (isCutOff && !isPair) {
    return output.note(
      `${cutOff}. It gets new tokens only while it can connect to another device: open the TCP port that \`quorate up\` names there`,
    )
  }
  const hasStorage = status.storageWitness !== undefined
  if (!isPair || !(isCutOff || hasStorage)) return offerFallback(context, status, logIn, setUpThere)
  if (isCutOff) output.note(`${cutOff}. It needs a storage witness to get new tokens`)
  const question = hasStorage
    ? `The URL of your storage witness, for ${host.name}, or Enter to skip:`
    : NEW_STORAGE
  if (canAsk(output) && (await askForStorage(context, question, setUpThere))) return
  output.note(`Run \`quorate witness URL\` here, and then on ${host.name}.`)
}
