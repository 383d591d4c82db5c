import { expect, onTestFinished, test, vi } from "vitest"

import { QuorateError } from "../../../src/core/base/errors.ts"
import { systemClock } from "../../../src/io/machine/clock.ts"
import { IpcClient } from "../../../src/member/remote/ipc-client.ts"
import { linkTo, serveMember } from "../../io/machine/ipc-helpers.ts"

test("at a primary process without `sign-out`, a client leaves, or says that it is too old", async () => {
  const { path, member } = await serveMember()
  const link = Object.assign(await linkTo(path), { level: 14 })
  const client = new IpcClient({ link, clock: systemClock, lost: () => {}, successor: () => {} })
  onTestFinished(() => client.close())
  const run = vi.spyOn(member, "run")

  await client.run("sign-out", {})
  run.mockRejectedValue(new QuorateError("NO_QUORUM", "retryable", "no quorum"))

  await expect(client.run("sign-out", { force: true })).rejects.toMatchObject({ code: "HOST_BUSY" })
  expect(run.mock.calls.map(([command]) => command)).toEqual(["leave", "leave"])
})
