// @module-tag full

// Each mistake fails a first login. The user follows its hint in the same profile, and gets a token.

import { describe, expect, test, vi } from "vitest"

import { freePort } from "../../../cluster/free-port.ts"
import { CLI_HINT_REPLACEMENTS } from "../../../packages/gateway/src/command-words.ts"
import { type LoginStep, openSession, type QuorateError } from "../../../src/index.ts"
import { directory } from "../../session/profiles.ts"
import type { CommandResult } from "../cli/run-here.ts"
import { type Given, type Mistake, mistakesAt } from "./mistakes.ts"
import { CLIENT_ID, registeredServer, type RegisteredServer } from "./registered-server.ts"
import { browser, Computer, place } from "./user.ts"

const NAMES = mistakesAt("", 0).map(({ name }) => name)

interface Scene extends Mistake {
  readonly as: RegisteredServer
  readonly given: Given
}

async function sceneOf(name: string): Promise<Scene> {
  const as = await registeredServer({})
  const mistake = mistakesAt(as.issuer, await freePort()).find((one) => one.name === name)!
  as.change(mistake.server ?? {})
  return { ...mistake, as, given: { issuer: as.issuer, clientId: CLIENT_ID, ...mistake.given } }
}

// Elsewhere there is always a display.
describe.runIf(process.platform === "linux")("a first login", () => {
  test.for(NAMES)("with `ensureLogin`: %s", async (name) => {
    const { as, given, overSsh, remedy, says } = await sceneOf(name)
    for (const [variable, value] of Object.entries(place(overSsh))) vi.stubEnv(variable, value)
    const [profile, open] = [directory(), browser()]
    const progress = (step: LoginStep): void => {
      if (step.type === "page") void open(step.url)
      if (step.type === "code") void open(step.url, { user_code: step.userCode })
    }
    const app = async (
      { redirectUri, way, ...provider }: Given,
      call: "ensureLogin" | "login" = "ensureLogin",
    ) => {
      const session = await openSession({
        profile,
        key: "file",
        provider: { clientId: "", ...provider },
      })
      try {
        await session[call]({ openBrowser() {}, progress, redirectUri, way })
        return await session.getToken({ mode: "force" })
      } finally {
        await session.close()
      }
    }

    const { hint, message } = (await app(given).catch((error: unknown) => error)) as QuorateError

    expect(message).toMatch(says)
    expect(hint).toMatch("option" in remedy ? `\`${remedy.option}\`` : remedy.advice)
    expect(hint).not.toMatch(/ --[a-z]|127\.0\.0\.1:\d+\/callback/)
    if ("atProvider" in remedy) as.change(remedy.atProvider)
    const call = hint?.includes("persists, log in again") === true ? "login" : "ensureLogin"
    const token = await app({ ...given, ...("set" in remedy && remedy.set) }, call)
    expect(token).toMatchObject({ generation: 2 })
  })

  test.for(NAMES)("with `init` and `login`: %s", async (name) => {
    const scene = await sceneOf(name)
    const desk = new Computer(scene.overSsh)
    await desk.run(["init", ...flagsOf(desk, scene.given)])

    const failed = await untilRefreshed(desk, ["login"])

    expect(await followHint(desk, scene, failed, ["login"])).toMatchObject({ code: 0 })
  })

  test.for(NAMES)("with `up`: %s", async (name) => {
    const scene = await sceneOf(name)
    const desk = new Computer(scene.overSsh)

    const failed = await untilRefreshed(desk, ["up", ...flagsOf(desk, scene.given)])

    expect(await followHint(desk, scene, failed, ["up"])).toMatchObject({ code: 0 })
  })

  test.for(NAMES)("with `up` at a terminal: %s", async (name) => {
    const scene = await sceneOf(name)
    const { as, given, isAsked = false, remedy, says } = scene
    const desk = new Computer(scene.overSsh)
    const right = { ...given, ...("set" in remedy && remedy.set) }
    // No question asks for an endpoint, so the user presses Ctrl-C and runs the hint's command.
    const mustLeave = right.tokenEndpoint !== undefined
    const answer = (question: string): string => {
      if (mustLeave) process.emit("SIGINT", "SIGINT")
      if ("atProvider" in remedy) as.change(remedy.atProvider)
      if (question.includes("address")) return right.issuer ?? ""
      if (question.includes("Its client secret")) return right.clientSecret ?? "-"
      return right.way === "browser" ? "" : (right.clientId ?? "")
    }

    const ended = await untilRefreshed(desk, ["up", ...flagsOf(desk, given)], answer)

    const [shown = ended.stderr] = desk.questions
    expect(shown).toMatch(says)
    expect(shown).toContain("\nhint: ")
    expect(isAsked ? [1, 2] : [0]).toContain(desk.questions.length)
    // The answers to the questions are enough.
    expect(ended.code === 0).toBe(isAsked && !mustLeave)
    const last = ended.code === 0 ? ended : await followHint(desk, scene, ended, ["up"])
    expect(last).toMatchObject({ code: 0 })
  })
})

function flagsOf(desk: Computer, given: Given): string[] {
  return Object.entries(given).flatMap(([name, value]) => {
    if (value === undefined || name === "way") return []
    if (name === "clientSecret") return ["--client-secret-file", desk.secretFile(value)]
    return [`--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`, value]
  })
}

/** Returns the result of the command if it fails, and otherwise that of the first refresh. */
async function untilRefreshed(desk: Computer, ...command: Parameters<Computer["run"]>) {
  const ended = await desk.run(...command)
  return ended.code === 0 ? desk.run(["token", "--force"]) : ended
}

/**
 * Checks the failure, and does what its hint says.
 *
 * @param again the command that logs in, if the hint's own doesn't.
 * @returns the result of the first refresh afterwards.
 */
async function followHint(desk: Computer, scene: Scene, failed: CommandResult, again: string[]) {
  const { as, remedy, says } = scene
  const [, hint = ""] = /\nhint: (.*)/.exec(failed.stderr) ?? []
  const named = "option" in remedy ? CLI_HINT_REPLACEMENTS[remedy.option]! : remedy.advice
  expect(failed.stderr).toMatch(says)
  expect(failed.stderr).not.toMatch(/an-old-secret/)
  expect(hint).toMatch(named)
  // The library's words are gone, and no port that was chosen at random has to be registered.
  expect(hint).not.toMatch(/`(?!quorate )[a-z]|127\.0\.0\.1:(?!8400)\d+\/callback/)
  if ("atProvider" in remedy) {
    as.change(remedy.atProvider)
    return untilRefreshed(desk, again)
  }
  const command = filledIn(String(named), flagsOf(desk, remedy.set))
  if (command[0] !== "init") return untilRefreshed(desk, command)
  await desk.run(command)
  return untilRefreshed(desk, again)
}

/** Returns the words of a hint's command, with these flags in place of its placeholders. */
function filledIn(named: string, flags: string[]): string[] {
  const command = named.replaceAll("`", "")
  expect(flags).toEqual(expect.arrayContaining(command.match(/--\S+(?= [A-Z]+\b)/g) ?? []))
  return [
    ...command
      .replaceAll(/ --\S+ [A-Z]+\b/g, "")
      .split(" ")
      .slice(1),
    ...flags,
  ]
}
