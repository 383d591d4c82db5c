/**
 * `npm start`: the demonstration, with a real authorization server, three member processes, and
 * faults. Decides the order of the scenes, the time limit and the exit code.
 */

import { type Account, openAccount } from "./demo/account.ts"
import { holderDies, leaderDies } from "./demo/failures.ts"
import { quorumLost } from "./demo/fallback.ts"
import {
  checkAllTokens,
  oneLogin,
  oneRefresh,
  partition,
  printCounts,
  type Scene,
} from "./demo/scenes.ts"
import { type LiveScreen, screen } from "./demo/screen.ts"
import { CheckFailedError, Story } from "./demo/story.ts"
import { table } from "./demo/table.ts"
import { World } from "./demo/world.ts"
import { toolArguments } from "./tool-arguments.ts"

/**
 * The demonstration takes half a minute, and longer on a busy machine. This limit is only reached
 * if it hangs.
 */
const LIMIT_MS = 240_000
const REDRAW_MS = 200
/** npm passes on a Ctrl-C that the terminal has sent too. Signals this close, in ms, count as one. */
const SAME_SIGNAL_MS = 1_000
const NEXT = `
Inject failures into five members in your browser:  npm run web
Use quorate in your own application:                see README.md
`
const USAGE = `usage: npm start [-- --json | --web]

Shows how three members share a login while processes and connections fail.

  --json  print the results as JSON
  --web   inject the failures yourself, in a browser`
const WEB_USAGE = `usage: npm run web

Runs five members that share a login, and prints the address of a page on which you can kill, freeze
and partition them. Press Ctrl-C to stop.`

/** The state of the run, for a signal that ends it early. */
interface Run {
  readonly startedAt: number
  readonly json: boolean
  readonly stop: AbortController
  /** Set if the user ended the demonstration. */
  exitCode: number | null
}

async function main(): Promise<number> {
  const flag = { type: "boolean", default: false } as const
  const usage = process.argv.includes("--web") ? WEB_USAGE : USAGE
  const { json, web } = toolArguments(usage, { options: { json: flag, web: flag } }).values
  if (json && web) {
    process.stderr.write(`--json and --web can't be used together\n${USAGE}\n`)
    return 2
  }
  const run: Run = {
    startedAt: performance.now(),
    json,
    stop: new AbortController(),
    exitCode: null,
  }
  interruptible(run)
  let account: Account
  try {
    account = await openAccount(process.env)
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`)
    return 2
  }
  if (!web) return perform(run, account)
  if (account.server === null) {
    process.stderr.write("--web runs its own authorization server: unset QUORATE_DEMO_ISSUER\n")
    return 2
  }
  const { playInBrowser } = await import("./demo/web.ts")
  const say = (text: string): void => void process.stdout.write(text)
  await playInBrowser(account, { stop: run.stop.signal, say })
  return run.exitCode ?? 0
}

/** The first signal ends the demonstration properly, the second one ends it at once. */
function interruptible(run: Run): void {
  let firstAtMs: number | null = null
  const end = (code: number, why: string): void => {
    firstAtMs ??= performance.now()
    if (performance.now() - firstAtMs > SAME_SIGNAL_MS) process.exit(code)
    if (run.exitCode !== null) return
    run.exitCode = code
    run.stop.abort(new Error(why))
  }
  process.on("SIGINT", () => end(130, "interrupted"))
  process.on("SIGHUP", () => end(129, "the terminal was closed"))
  process.on("SIGTERM", () => end(143, "terminated"))
  // The reader of stdout has gone, as in `npm start | head`.
  process.stdout.on("error", () => run.exitCode === null && end(141, "stdout was closed"))
}

async function perform(run: Run, account: Account): Promise<number> {
  const world = await World.make(account, {
    changed: () => story.changed(),
    died: (what) => run.stop.abort(new Error(what)),
  })
  const view: LiveScreen = screen({
    output: run.json ? process.stderr : process.stdout,
    env: process.env,
    elapsedMs: () => performance.now() - run.startedAt,
    table: () =>
      table(
        world.members.map(({ name, pid, seen }) => ({ name, pid, seen, cut: world.isCut(name) })),
        Date.now(),
      ),
  })
  const story = new Story(view, run.stop.signal)
  const limit = setTimeout(() => {
    const what = `timed out after ${LIMIT_MS / 1_000} s while waiting for ${story.waitingFor}`
    run.stop.abort(new Error(what))
  }, LIMIT_MS)
  const redraw = setInterval(() => view.refresh(), REDRAW_MS)
  try {
    await play({ world, story }, run)
    if (run.exitCode === null) printCounts({ world, story })
    clearTimeout(limit)
    clearInterval(redraw)
    return finish(run, { world, story }, view)
  } finally {
    await world.close(run.stop.signal.aborted ? "now" : "gently")
  }
}

async function play(scene: Scene, run: Run): Promise<void> {
  const { world, story } = scene
  const { issuer } = world.account.provider
  try {
    story.tell(
      world.account.server === null
        ? `Three members share one OAuth login at ${issuer}. Scenes 4 and 6 are skipped for an external server.`
        : "Three members share one OAuth login, using Raft over libp2p. The authorization server rotates refresh tokens, and revokes the grant if one is reused.",
    )
    await oneLogin(scene)
    await oneRefresh(scene)
    await partition(scene)
    await holderDies(scene)
    await leaderDies(scene)
    await quorumLost(scene)
    await checkAllTokens(scene)
  } catch (error) {
    if (run.exitCode !== null) return
    if (!(error instanceof CheckFailedError)) {
      const detail = error instanceof Error ? error.message : String(error)
      story.record({
        name: "the demo runs to completion",
        ok: false,
        detail: `failed while waiting for ${story.waitingFor}: ${detail}`,
      })
    }
  }
}

function finish(run: Run, { world, story }: Scene, view: LiveScreen): number {
  const { checks } = story
  const durationMs = Math.round(performance.now() - run.startedAt)
  const ok = run.exitCode === null && checks.length > 0 && checks.every((check) => check.ok)
  const failed = checks.filter((check) => !check.ok).length
  const result = ok
    ? `All ${checks.length} checks passed`
    : `${failed} of ${checks.length} checks failed`
  const verdict =
    run.exitCode === null
      ? `${result} in ${(durationMs / 1_000).toFixed(1)} s.`
      : String(run.stop.signal.reason instanceof Error ? run.stop.signal.reason.message : "")
  view.end(checks, verdict, ok)
  if (ok && !run.json) process.stdout.write(NEXT)
  if (run.json) {
    const counts = world.counts()
    const report = {
      ok,
      claims: checks,
      members: world.members.length,
      refreshes: counts.refreshes,
      posts: counts.posts,
      tokens_spent_twice: counts.tokensSpentTwice,
      families_revoked: counts.familiesRevoked,
      relogins: counts.relogins,
      duration_ms: durationMs,
    }
    process.stdout.write(`${JSON.stringify(report)}\n`)
  }
  return run.exitCode ?? (ok ? 0 : 1)
}

// Don't call `process.exit`, because output to a pipe could be lost.
process.exitCode = await main()
