/**
 * Uses `npm run web` as its page does: the leader is killed, another member becomes the
 * leader, and the login continues. Then the quorum is lost and restored.
 */

import { onTestFinished, expect, test, vi } from "vitest"

import { openAccount } from "../../../cluster/demo/account.ts"
import { openDemoPage, playInBrowser } from "../../../cluster/demo/web.ts"
import type { DemoFrame, Order } from "../../../cluster/demo/web/picture.ts"

/** Starting the members can take long on a busy machine. */
const PATIENCE_MS = 60_000
vi.setConfig({ testTimeout: 3 * PATIENCE_MS })

test(
  "Ctrl-C during the start logs nobody in, and prints no address",
  { tags: "full" },
  async () => {
    const account = await openAccount({})
    const said: string[] = []

    await playInBrowser(account, { stop: AbortSignal.abort(), say: (text) => said.push(text) })

    expect(said.join("")).not.toContain("http")
    expect(account.server?.counters().minted).toBe(0)
  },
)

test(
  "visitors of the demonstration's page can kill the leader, lose the quorum, refresh locally and rejoin",
  { tags: "full" },
  async () => {
    // Three members are enough for a majority without the leader, and start faster than five.
    const page = await openDemoPage(await openAccount({}), ["laptop", "desktop", "mini"])
    onTestFinished(page.close)
    const url = new URL(page.url)
    const pass = url.hash.slice(1)
    const socket = new WebSocket(`ws://${url.host}/dashboard/live`, [
      "quorate.dashboard",
      `pass.${pass}`,
    ])
    let frame: DemoFrame | null = null
    socket.addEventListener(
      "message",
      ({ data }) => (frame = JSON.parse(String(data)) as DemoFrame),
    )
    const seen = (isSo: (frame: DemoFrame) => boolean): Promise<DemoFrame> =>
      vi.waitFor(
        () => {
          if (frame === null || !isSo(frame)) throw new Error(`not seen: ${JSON.stringify(frame)}`)
          return frame
        },
        { timeout: PATIENCE_MS },
      )
    const order = async (what: Order): Promise<number> => {
      const headers = { authorization: `Bearer ${pass}` }
      const body = JSON.stringify(what)
      const { status } = await fetch(`${url.origin}/dashboard/do`, {
        method: "POST",
        headers,
        body,
      })
      return status
    }

    const { leader, raft } = await seen((one) => one.leader !== null && one.generation === 1)
    expect(await order({ do: "kill", who: leader ?? "" })).toBe(200)
    expect(await order({ do: "freeze", who: leader ?? "" })).toBe(400)
    await seen((one) => one.failure?.reason === "is-down")
    expect(await order({ do: "stampede" })).toBe(200)
    const after = await seen((one) => one.generation === 2 && one.leader !== leader)

    expect(after.failure).toBeNull()
    expect(after.members.find(({ id }) => id === leader)?.state).toBe("killed")
    expect(after.server).toMatchObject({ refreshes: 1, replays: 0, familiesRevoked: 0 })
    await seen((one) => (one.raft?.term ?? 0) > (raft?.term ?? Infinity))

    expect(await order({ do: "lose-quorum" })).toBe(200)
    const lost = await seen((one) => one.step === "backoff")
    expect(lost.raft).toMatchObject({ voters: 3, needed: 2, reachable: 1 })
    expect(await order({ do: "standby" })).toBe(200)
    const local = await seen(
      (one) => one.step === "local" && one.story.some(({ what }) => what === "local"),
    )
    expect(local).toMatchObject({ isOnStandby: true, generation: lost.generation })

    expect(await order({ do: "undo", who: leader ?? "" })).toBe(200)
    const rejoined = await seen((one) => one.story.some(({ what }) => what === "rejoined"))
    socket.close()
    expect(rejoined.server).toMatchObject({ replays: 0, familiesRevoked: 0, logins: 2 })
  },
)
