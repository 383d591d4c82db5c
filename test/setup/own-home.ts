/**
 * Each test is a user of its own. quorate keeps records about all of a user's logins in the
 * home directory, and acts on them. With one home for tests that run at the same time, `quorate
 * run` in one test would serve the programs that another test has adopted, and take their port.
 */

import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

/**
 * Gives this process, and the programs that it starts, a new home among the run's temporary files.
 * @returns the variables that it has set.
 */
export function useOwnHome(): NodeJS.ProcessEnv {
  // The name is short, because the paths of sockets begin with it.
  const home = mkdtempSync(join(tmpdir(), "h"))
  const ofWindows = { USERPROFILE: home, APPDATA: home, LOCALAPPDATA: home }
  const variables = {
    HOME: home,
    XDG_RUNTIME_DIR: home,
    ...(process.platform === "win32" ? ofWindows : {}),
  }
  Object.assign(process.env, variables)
  return variables
}
