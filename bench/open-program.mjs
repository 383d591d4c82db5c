// An application that starts, and prints the processor time of each step in ms. It is JavaScript,
// so that Node's own start doesn't include the removal of types.
//
// Usage: node open-program.mjs start|invite|join|msal LIBRARY PATH [TICKET]

const milliseconds = ({ system, user }) => (system + user) / 1_000
const mainThread = () => milliseconds(process.threadCpuUsage())
const allThreads = () => milliseconds(process.cpuUsage())

const [node, nodeInAllThreads] = [mainThread(), allThreads()]
let [tickAt, longest] = [node, 0]
function tick() {
  longest = Math.max(longest, mainThread() - tickAt)
  tickAt = mainThread()
}
const ticks = setInterval(tick, 1)

/** The most that the main thread has worked between two ticks, since the last call. */
function stall() {
  tick()
  const result = longest
  longest = 0
  return result
}

const [scenario, library, path, ticket] = process.argv.slice(2)
const imported = await import(library)

const SCENARIOS = {
  async start() {
    const session = await imported.openSession({ profile: path, waitForMember: true })
    await session.getToken({ mode: "cached-only" })
    const token = mainThread() - node
    while (!session.status().members.some(({ connected, self }) => connected && !self))
      await new Promise((resolve) => setTimeout(resolve, 10))
    const connectedAt = mainThread()
    const start = { token, stall: stall(), connected: connectedAt - node }
    const threads = allThreads() - nodeInAllThreads
    clearInterval(ticks)
    await session.getToken({ mode: "force" })
    const refresh = mainThread() - connectedAt
    await session.close()
    return { ...start, threads, refresh }
  },

  async invite() {
    const session = await imported.openSession({ profile: path, waitForMember: true })
    await new Promise((resolve) => setTimeout(resolve, 10))
    stall()
    const invitation = await session.invite({ code: true })
    const invite = stall()
    await invitation.withdraw()
    await session.close()
    return { invite }
  },

  async join() {
    await imported.joinCluster({ profile: path, ticket, key: "file" })
    return { join: stall() }
  },

  async msal() {
    await imported.cachedToken(path)
    return { token: mainThread() - node, stall: stall() }
  },
}

process.stdout.write(JSON.stringify({ node, ...(await SCENARIOS[scenario]()) }))
clearInterval(ticks)
