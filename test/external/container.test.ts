// The command as the main process of a container. When that ends, all processes that it has started
// end as well, including its refresh worker.

import { readFileSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"

import { expect, test, vi } from "vitest"

import { type Lab, lab, type Running } from "../process/cli/quorate.ts"
import { letAnswer, HOLD_ANSWERS } from "../process/session/programs.ts"

const SOON = { interval: 50 }

/**
 * Does what `docker run --init` puts before the program: it passes signals on, and ends with the
 * program.
 */
const INIT = `#!/bin/sh
"$@" &
trap 'kill -TERM $!' TERM
wait $!; code=$?
while kill -0 $! 2>/dev/null; do wait $!; code=$?; done
exit $code
`

/** Runs `quorate` with these arguments as the main process of a process namespace. */
function asMainProcess(one: Lab, ...args: readonly string[]): Running {
  const { command } = one
  const [first, ...rest] = args
  const init = first === "--init" ? [one.file("tini", INIT, 0o700)] : []
  one.command = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child", ...init, ...command]
  const running = one.start(...(first === "--init" ? rest : args))
  one.command = command
  return running
}

/** Stops the main process as `docker stop` does. */
function stop(running: Running, signal: NodeJS.Signals = "SIGTERM"): void {
  const { pid } = running.process
  const [main = ""] = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ")
  process.kill(Number(main), signal)
}

async function duringRefresh(...args: readonly string[]): Promise<{ one: Lab; main: Running }> {
  const one = await lab(HOLD_ANSWERS)
  await one.loggedIn()
  const main = asMainProcess(one, ...args)
  if (!args.includes("--force")) {
    await main.prints(/started/)
    one.start("token", "--force")
  }
  await vi.waitFor(() => expect(one.server.counters().inFlight).toBe(1), SOON)
  return { one, main }
}

test.each([
  ["run"],
  ["gateway", "--listen", "127.0.0.1:0"],
  ["--init", "run"],
  ["token", "--force"],
])(
  "`quorate %s` that is stopped during a refresh waits for the response, and the login continues",
  async (...args) => {
    const { main, one } = await duringRefresh(...args)
    const ended = vi.fn<() => void>()
    void main.ended.then(ended)

    stop(main)
    await sleep(3_000)
    expect(ended).not.toHaveBeenCalled()
    letAnswer(one.server)

    expect((await main.ended).code).toBe(143)
    expect((await one.json("token")).value).toMatchObject({ generation: 2 })
    const counters = { posts: 1, tokensSentTwice: 0, familiesRevoked: 0 }
    expect(one.server.counters()).toMatchObject(counters)
  },
)

test("`quorate run` as a container's main process stops at the first signal when it is idle, and at the second one during a refresh", async () => {
  const one = await lab()
  await one.loggedIn()
  const idle = asMainProcess(one, "run")
  await idle.prints(/started/)
  stop(idle)
  expect((await idle.ended).code).toBe(143)

  const { main } = await duringRefresh("run")
  stop(main, "SIGINT")
  await sleep(500)
  stop(main, "SIGINT")
  expect((await main.ended).code).toBe(130)
})
