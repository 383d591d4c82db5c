/**
 * The failures that only another setting ends. The user has to make it twice, because the MCP client
 * and the terminal find the same login only if their options and environments agree.
 */

import { isQuorateError, type QuorateError, withErrorMessage } from "#base/errors"

const IN_BOTH_PLACES = "both for `quorate mcp login` and in your MCP client's configuration"
const RESOURCE = `--resource URI or --disable-resource-parameter, ${IN_BOTH_PLACES}`
const OWN_CLIENT = `--static-oauth-client-info '{"client_id":"ID"}', ${IN_BOTH_PLACES}`

/** What a hint says instead of these options of the library. */
export const MCP_OPTIONS: Readonly<Record<string, string>> = {
  clientId: OWN_CLIENT,
  resource: RESOURCE,
}

/** The variable on which `remotesDirectory` depends. */
const FOLDER_VARIABLES: Readonly<Record<string, string>> = { darwin: "HOME", win32: "LOCALAPPDATA" }

/** Returns null if repeating the login may be enough. */
export function remedyFor(error: QuorateError): string | null {
  if (error.statusCause === "invalid_target")
    return `If the server keeps rejecting the resource, pass ${RESOURCE}`
  if (error.problem === "needs_own_client")
    return `Register a client with the provider, and pass ${OWN_CLIENT}`
  return folderRemedy(error)
}

/** Replaces the advice to choose another profile directory, which these logins have no option for. */
export function withFolderRemedy(error: unknown): unknown {
  if (!isQuorateError(error)) return error
  const remedy = folderRemedy(error)
  return remedy === null ? error : withErrorMessage(error, error.message, remedy)
}

function folderRemedy({ problem }: QuorateError): string | null {
  if (problem !== "shared_folder") return null
  const variable = FOLDER_VARIABLES[process.platform] ?? "XDG_STATE_HOME"
  return `Set the environment variable ${variable} to the absolute path of a directory on a local disk, ${IN_BOTH_PLACES}`
}
