/**
 * Measures a short command with default options: `import`, `openSession`, `ensureLogin`, `getToken`
 * and `close`. The figures are the processor time of all its threads and processes, next to that of
 * a command with MSAL's file cache. `day.ts` weights the states of the token into a whole day.
 */

import { execFileSync } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync } from "node:fs"
import { rm } from "node:fs/promises"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { pathToFileURL } from "node:url"

import { LINES_MAX } from "../src/core/refresh/state/audit-log.ts"
import { Authority } from "./authority.ts"
import { type Command, CommandLab, literal, type States } from "./command-lab.ts"
import { type Costs, HOUR_MS, MARGIN_MS, meanOfDay } from "./day.ts"
import { hasKeychain, withKeychain } from "./keychain.ts"
import { loggedInMsal, MSAL } from "./open.ts"
import { buildPackage } from "./package.ts"
import { type Line, medianOf, print, short } from "./table.ts"

/**
 * Pairs `session` with a second device, which hardens the cluster. Fills the audit log, and then
 * makes a repository the witness of both devices.
 */
const withWitness = (repository: string): string => `
  const { ticket } = await session.invite()
  const other = await openSession({ ...options, profile: options.profile + "-other", ticket })
  await other.getToken()
  for (let count = 0; count < ${2 * LINES_MAX}; count += 1) await session.getToken({ mode: "force" })
  await Promise.all([session, other].map((one) => one.setWitnessStorage(${literal(repository)})))
  await other.getToken({ mode: "force" })
  await other.close()`

export async function shortCommands(rounds: number): Promise<readonly Line[]> {
  print(`A short command: ${rounds} times each, in turn`)
  buildPackage()
  const [home, authority] = [mkdtempSync(join(tmpdir(), "quorate-bench-")), new Authority()]
  try {
    const run = (desktop: NodeJS.ProcessEnv | null) => measure(rounds, home, authority, desktop)
    if (hasKeychain()) return await withKeychain(home, run)
    print("  The rows with a keychain need gnome-keyring")
    return await run(null)
  } finally {
    authority.close()
    await rm(home, { recursive: true, force: true, maxRetries: 5 })
  }
}

async function measure(
  rounds: number,
  home: string,
  authority: Authority,
  desktop: NodeJS.ProcessEnv | null,
): Promise<readonly Line[]> {
  // Variables such as NODE_EXTRA_CA_CERTS would slow down every start.
  const env = { PATH: process.env["PATH"], HOME: home, ...desktop }
  const lab = new CommandLab(home, env, authority, await authority.start())
  const url = literal(`${lab.issuer}/.well-known/openid-configuration`)
  const node = lab.timed(lab.write(""))
  const msal = await msalCommands(lab, join(home, "msal"), url)

  const repository = join(home, "witness.git")
  execFileSync("git", ["init", "--quiet", "--bare", repository])
  const alone = await lab.loggedIn("alone", "file")
  const large = await lab.loggedIn("large", "file", withWitness(repository))
  const file = lab.inEachState(alone)
  const requesting = lab.timed(lab.commandOf(alone, `await (await session.fetch(${url})).text()`))
  const withMember = lab.timed(lab.commandOf({ ...alone, waitForMember: true }))
  const bundle = lab.inEachState(alone, lab.bundled(lab.commandOf(alone)))
  const keychain = desktop && lab.inEachState(await lab.loggedIn("keychain", "keychain"))
  const paired = { ...lab.inEachState(large), ask: lab.withDueAsk(large) }
  await lab.run(rounds).finally(msal.close)

  const nodeMs = medianOf(node.times)
  const line = (measured: string, ms: number, rivalMs: number): Line => {
    const beside = { [MSAL]: `${(rivalMs / nodeMs).toFixed(1)}×`, Ratio: (ms / rivalMs).toFixed(2) }
    return { measured, result: `${(ms / nodeMs).toFixed(1)}×`, beside }
  }
  const day = (measured: string, states: States, lifetimeMs = HOUR_MS): Line =>
    line(
      measured,
      meanOfDay(costsOf(states), lifetimeMs, MARGIN_MS.quorate),
      meanOfDay(costsOf({ ...msal, old: msal.young }), lifetimeMs, MARGIN_MS.msal),
    )
  const one = (measured: string, { times }: Command, rival = msal.young): Line =>
    line(measured, medianOf(times), medianOf(rival.times))
  return [
    day("The whole day, with a key file", file),
    keychain && day("The day with a keychain", keychain),
    day("The day, bundled by esbuild", bundle),
    day("The day on a paired device", paired),
    day("The same with tokens of eight hours", paired, 8 * HOUR_MS),
    one("A young token", file.young),
    one("An old token", file.old),
    one("A refresh", file.refresh, msal.refresh),
    one("With one `session.fetch`", requesting, msal.requesting),
    one("When the member starts first", withMember),
    keychain && one("A young token, with a keychain", keychain.young),
    one("A young token, bundled", bundle.young),
    one("A young token, paired", paired.young),
    one("The same when it asks the storage witness", paired.ask),
    one("A refresh, paired", paired.refresh, msal.refresh),
    { measured: "An empty program, which is 1×", result: `${short(nodeMs)} ms` },
  ].filter((row) => row !== null)
}

function costsOf({ ask, old, refresh, young }: States): Costs {
  const ms = ({ times }: Command): number => medianOf(times)
  return { young: ms(young), old: ms(old), refresh: ms(refresh), ask: ask && ms(ask) }
}

/** MSAL needs fields that the test server doesn't send, so it refreshes at a server of its own. */
async function msalCommands(lab: CommandLab, directory: string, url: string) {
  const [library, cache] = await loggedInMsal(directory)
  const { tokenResponse } = (await import(pathToFileURL(library).href)) as {
    readonly tokenResponse: () => object
  }
  const server = createServer((_, response) => response.end(literal(tokenResponse())))
  await once(server.listen(0, "127.0.0.1").unref(), "listening")
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const command = (call: string, rest = ""): Command =>
    lab.timed(
      lab.write(`import { ${call} } from ${literal(library)}
        const { accessToken } = await ${call}(${literal(cache)}, ${literal(endpoint)})\n${rest}`),
    )
  const request = `await (await fetch(${url}, { headers: { authorization: accessToken } })).text()`
  return {
    young: command("cachedToken"),
    requesting: command("cachedToken", request),
    refresh: command("refreshedToken"),
    close: (): void => void server.close(),
  }
}
