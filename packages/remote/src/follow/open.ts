/**
 * Opens the session of a program that uses another tool's login. Checks the options, and reads the
 * file in which the tool saves its tokens. `coordinator.ts` decides when to read it.
 */

import { isAbsolute } from "node:path"

import { parseJson, resolveJsonPointer } from "#oauth/json"
import { systemClock } from "#system/clock"
import { openLog } from "#system/log"
import { readFollowedFile, watchFollowedFile } from "#files/followed-file"
import { OtherToolCoordinator, type ToolToken } from "./coordinator.ts"
import { containsAccessToken, readBorrowedToken } from "./token.ts"
import {
  parseFailFastOption,
  parseLogOption,
  parseOriginsOption,
  wrongOptions,
} from "#internal/session/contracts/check-options"
import { logEvents } from "#internal/session/features/status/log-events"
import { ClusterSession } from "#internal/session/assembly/session"
import type { FollowedTool, Session } from "#api/types"
import { QuorateError } from "#base/errors"
import { withoutMember } from "../without-member.ts"

const POINTER = /^(?:\/(?:[^~/]|~[01])*)*$/

/** @throws QuorateError `INVALID_OPTIONS`. */
export async function followTool(options: object): Promise<Session> {
  const { path, read = "" } = toolOf(options)
  const origins = parseOriginsOption(options)
  const failFast = parseFailFastOption(options)
  const source = new OtherToolCoordinator({
    clock: systemClock,
    read: () => tokenIn(path, read),
    watch: (changed) => watchFollowedFile(path, changed),
  })
  logEvents(source, openLog(parseLogOption(options)))
  await source.start()
  const coordinator = {
    ...withoutMember(source, belongsToOtherTool),
    resume: () => source.resume(),
  }
  const release = (): void => {}
  return new ClusterSession({
    coordinator,
    clock: systemClock,
    origins,
    failFast,
    provider: null,
    release,
  })
}

function tokenIn(path: string, read: NonNullable<FollowedTool["read"]>): ToolToken {
  const file = readFollowedFile(path)
  if (file === null || file === "unreadable") return file
  try {
    if (typeof read === "function") {
      const document = read(file.text)
      return document === undefined ? "unreadable" : readBorrowedToken(document, file.modifiedAtMs)
    }
    const document = parseJson(file.text)
    if (document === undefined) return "unreadable"
    const token = readBorrowedToken(resolveJsonPointer(document, read), file.modifiedAtMs)
    return token === null && containsAccessToken(document) ? "elsewhere" : token
  } catch {
    // The application's `read` function threw, perhaps because the file is half written. Its error
    // isn't reported, because it may contain the token.
    return "unreadable"
  }
}

function toolOf(options: object): FollowedTool {
  const {
    follow,
    failFast: _,
    log: __,
    origins: ___,
    ...others
  } = options as Readonly<Record<string, unknown>>
  const { path, read, ...more } = follow as Readonly<Record<string, unknown>>
  const unknown = [...Object.keys(others), ...Object.keys(more).map((key) => `follow.${key}`)]
  if (unknown.length > 0)
    throw wrongOptions(`${unknown.join(", ")}: not supported for another tool's login`)
  if (typeof path !== "string" || !isAbsolute(path) || path.includes("\0")) {
    throw wrongOptions("follow.path: must be the absolute path of the tool's file")
  }
  if (read === undefined || typeof read === "function") return { path, read } as FollowedTool
  if (typeof read === "string" && POINTER.test(read)) return { path, read }
  throw wrongOptions("follow.read: must be a JSON Pointer such as /tokens, or a function")
}

function belongsToOtherTool(): QuorateError {
  return new QuorateError("USAGE", "usage", "this login belongs to another tool", {
    hint: "use that tool, or open a session with a profile and log in",
  })
}
