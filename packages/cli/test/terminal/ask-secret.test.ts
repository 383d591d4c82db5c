import { PassThrough } from "node:stream"

import { expect, onTestFinished, test, vi } from "vitest"

import { askSecret, answered, confirmed } from "../../src/terminal/confirm.ts"

function terminal(): { stdin: PassThrough; stderr: PassThrough; shown: () => string } {
  const stderr = new PassThrough({ encoding: "utf8" })
  return { stdin: new PassThrough(), stderr, shown: () => String(stderr.read()) }
}

const { signal } = new AbortController()

test("a ticket that is pasted at the prompt is read completely and not shown", async () => {
  const at = terminal()
  const ticket = "QUORATE1".padEnd(4_096, "A")

  const asked = askSecret("ticket", signal, at)
  at.stdin.write(`${ticket}\r`)

  expect(await asked).toBe(ticket)
  expect(at.shown()).toBe("ticket (what you paste stays hidden): \n")
})

const endsWithStop = (text: string) => text.endsWith(".")

test("a wrapped secret is read until it is whole, even if Enter comes much later", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] })
  onTestFinished(() => void vi.useRealTimers())
  const at = terminal()

  const asked = askSecret("ticket", signal, at, endsWithStop)
  at.stdin.write("one\r\ntwo\rthree.")
  await new Promise(setImmediate)
  vi.advanceTimersByTime(60_000)
  at.stdin.write("\r")

  expect(await asked).toBe("one\ntwo\nthree.")
})

test("a secret that never becomes whole is read to the end of the paste", async () => {
  const at = terminal()

  const asked = askSecret("ticket", signal, at, endsWithStop)
  at.stdin.write("one\r")
  await new Promise(setImmediate)
  at.stdin.write("two\r")

  expect(await asked).toBe("one\ntwo")
})

test("a prompt for a secret returns nothing at the end of the input, and ends at a signal", async () => {
  const [ended, interrupted] = [terminal(), terminal()]
  const controller = new AbortController()

  const nothing = askSecret("ticket", signal, ended)
  ended.stdin.end()
  const never = askSecret("ticket", controller.signal, interrupted)
  controller.abort(new Error("interrupted"))

  expect(await nothing).toBe("")
  await expect(never).rejects.toThrow("interrupted")
})

test.each([
  ["a question", answered],
  ["a question that wants yes or no", confirmed],
] as const)("Ctrl-C at %s ends the command and does not count as a response", async (_, ask) => {
  const { stderr, stdin } = terminal()
  const controller = new AbortController()
  const passOn = process.emit.bind(process)
  const heard = (event: string, ...args: unknown[]): boolean => {
    // Vitest's messages are events of the process too, and it waits forever for a lost one.
    if (event !== "SIGINT") return passOn(event, ...args)
    controller.abort(new Error("interrupted"))
    return true
  }
  const emit = vi.spyOn(process, "emit").mockImplementation(heard as never)
  onTestFinished(() => emit.mockRestore())

  const never = ask("Go on?", controller.signal, {
    stderr: Object.assign(stderr, { isTTY: true }),
    stdin: Object.assign(stdin, { isTTY: true }),
  })
  stdin.write("\u0003")

  await expect(never).rejects.toThrow("interrupted")
})

// Windows has no job control.
test.skipIf(process.platform === "win32")("a prompt reads on after Ctrl-Z and `fg`", async () => {
  const at = terminal()
  const kill = vi.spyOn(process, "kill").mockReturnValue(true)
  onTestFinished(() => kill.mockRestore())

  const asked = askSecret("ticket", signal, at)
  at.stdin.write("\u001A")
  await vi.waitFor(() => expect(kill).toHaveBeenCalledWith(process.pid, "SIGTSTP"))
  process.emit("SIGCONT", "SIGCONT")

  expect(at.stdin.isPaused()).toBe(false)
  at.stdin.write("one\r")
  expect(await asked).toBe("one")
})
