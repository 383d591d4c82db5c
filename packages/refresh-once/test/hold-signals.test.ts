import { expect, onTestFinished, test, vi } from "vitest"

import { pretend } from "../../../test/helpers/portable.ts"
import { holdSignals } from "../src/hold-signals.ts"

test("on Windows there is no listener for SIGTERM, for which Deno 2.6 throws", async () => {
  const forgetHolder = (): void =>
    void Reflect.deleteProperty(globalThis, Symbol.for("refresh-once.held-signals"))
  forgetHolder()
  // Only for signals: Node holds back Vitest's messages while it counts no listener for them.
  const count = vi
    .spyOn(process, "listenerCount")
    .mockImplementation((event) =>
      String(event).startsWith("SIG") ? 0 : process.listeners(event).length,
    )
  const listen = vi.spyOn(process, "prependListener")
  onTestFinished(() => (forgetHolder(), count.mockRestore(), listen.mockRestore()))
  pretend("win32")

  const end = await holdSignals()
  await end()

  expect(listen.mock.calls.map(([signal]) => signal)).toEqual(["SIGINT"])
})
