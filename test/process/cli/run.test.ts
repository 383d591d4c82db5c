// @module-tag long

import { once } from "node:events"
import { connect } from "node:net"

import { expect, onTestFinished, test } from "vitest"

import { deskAndPhone } from "./devices.ts"
import { lab } from "./quorate.ts"

test("`run` reports its start only when it listens, although it has a stored token", async () => {
  const one = await lab()
  const { desk } = await deskAndPhone(one)
  desk.host.process.kill("SIGTERM")
  await desk.host.ended

  await one.start("run", "--json", ...desk.at).prints(/"event":"started"/)
  const socket = connect(desk.port, "127.0.0.1")
  onTestFinished(() => void socket.destroy())

  await expect(once(socket, "connect")).resolves.toEqual([])
})
