/**
 * The names of this machine, its user and its system. `node:os` throws where a sandbox hides them,
 * and for a user who only has an ID, as in many containers. These functions never throw.
 */

import { hostname, release, userInfo } from "node:os"

import { tryOrNull } from "../../core/base/errors.ts"

export const hostName = (): string => tryOrNull(hostname) ?? "localhost"

export const userName = (): string =>
  tryOrNull(() => userInfo().username) ?? String(process.getuid?.() ?? "user")

/** True in the Linux that runs inside Windows. */
export const isWsl = (): boolean => /microsoft/i.test(tryOrNull(release) ?? "")
