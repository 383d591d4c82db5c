/**
 * Measures the usual refresh after an API has rejected a token: the refresh worker has exited, and
 * the code for a refresh has not run in this process yet. Uses the published package.
 */

import { execFileSync } from "node:child_process"

import { withCrowd } from "./crowd.ts"
import { buildPackage, PACKAGE } from "./package.ts"
import { besideBare, type Line, medianOf, print, short } from "./table.ts"

/** Each program rests until its start is over, and then prints how long its refresh took, in ms. */
const timed = (prepare: string, refresh: string, end: string): string => `${prepare}
  await new Promise((resolve) => setTimeout(resolve, 500))
  const startedAt = performance.now()
  ${refresh}
  console.log(JSON.stringify({ ms: performance.now() - startedAt, refreshToken }))
  ${end}`

const MEMBER = timed(
  `const { openSession } = await import(process.argv[1])
  const session = await openSession({ profile: process.argv[2], waitForMember: true })
  const { accessToken } = await session.getToken()
  const refreshToken = ""`,
  "await session.getToken({ rejected: accessToken })",
  "await session.close()",
)

const BARE = timed(
  `const { ClientWithoutCluster } = await import(process.argv[1])
  const client = new ClientWithoutCluster(process.argv[2], process.argv[3], process.env.TOKEN)`,
  "await client.refresh(); const { refreshToken } = client",
  "",
)

interface Timed {
  readonly ms: number
  readonly refreshToken: string
}

function run(program: string, args: readonly string[], token: string = ""): Timed {
  const env = { ...process.env, QUORATE_REFRESHES_PER_MINUTE: "1000", TOKEN: token }
  const words = ["--input-type=module", "-e", program, ...args]
  return JSON.parse(execFileSync(process.execPath, words, { encoding: "utf8", env })) as Timed
}

export async function coldRefreshes(rounds: number): Promise<readonly Line[]> {
  print(`The first refresh of a process, after a rejected token: ${rounds} times each, in turn`)
  buildPackage()
  return withCrowd(1, 0, async ({ bare, options, processes: [primary] }) => {
    await primary?.ask({ type: "close" })
    const bareArgs = [import.meta.resolve("./bare.ts"), bare.tokenUrl, bare.clientId]
    const members: Timed[] = []
    const bares: Timed[] = []
    for (let round = 0; round < rounds; round += 1) {
      members.push(run(MEMBER, [PACKAGE.library, options.profile]))
      bares.push(run(BARE, bareArgs, bares.at(-1)?.refreshToken ?? bare.refreshToken))
    }
    const memberMs = medianOf(members.map(({ ms }) => ms))
    const bareMs = medianOf(bares.map(({ ms }) => ms))
    return [
      {
        measured: "From the rejection until the caller has a new token",
        result: `${short(memberMs)} ms`,
        beside: besideBare(memberMs, bareMs),
      },
    ]
  })
}
