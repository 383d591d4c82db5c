/**
 * The command that a crontab stores, and a service without a private copy of Node.
 * `process.execPath` has all links resolved, so under Homebrew and version managers it names a
 * folder that an upgrade of Node deletes.
 */

import { realpathSync } from "node:fs"
import { basename, delimiter, isAbsolute, join } from "node:path"

import { tryOrNull } from "#base/errors"
import { ownCommand } from "#system/child-program"

/** The beginning of a path up to its last folder that is named after a version or revision. */
const VERSION_FOLDER = /^(?:.*[\\/][^\\/]*\d+\.\d+\.\d+[^\\/]*|\/snap\/[^/]+\/\d+)(?=[\\/])/

/** How installers name the link that follows an upgrade, by the folder of one version. */
const LINKS: readonly (readonly [folder: RegExp, link: string])[] = [
  [/\/Cellar\/([^/]+)\/[^/]+\//, "/opt/$1/"], // Homebrew
  [/([\\/])node-versions[\\/][^\\/]+[\\/]installation(?=[\\/])/, "$1aliases$1default"], // fnm
  [/(\/installs\/node\/\d+)\.[^/]+\//, "$1/"], // mise
  [/^(\/snap\/[^/]+)\/\d+\//, "$1/current/"],
]

/** Links that only last as long as a shell or a project. */
const TEMPORARY = /fnm_multishells|node_modules[\\/]\.bin/

/** Like `ownCommand`, with paths that are likely to outlast an upgrade of Node. */
export function lastingCommand(flags: readonly string[]): readonly string[] {
  const [executable, ...args] = ownCommand(flags)
  const script = args.pop()
  if (script === undefined) return [lastingPath(executable, null)]
  const file = resolved(script) ?? script
  return [
    lastingPath(executable, file),
    ...args,
    script.includes("fnm_multishells") ? file : script,
  ]
}

/**
 * Returns a link to the executable that doesn't name its version, or the executable's own path if
 * there is none.
 *
 * @param script the file that the executable runs, with all links resolved.
 */
export function lastingPath(executable: string, script: string | null): string {
  const [folder] = VERSION_FOLDER.exec(executable) ?? []
  // A script that was installed into this version of Node lasts exactly as long as that version.
  if (folder === undefined || script?.startsWith(join(folder, "/")) === true) return executable
  const onPath = (process.env["PATH"] ?? "")
    .split(delimiter)
    .filter((directory) => isAbsolute(directory))
    .map((directory) => join(directory, basename(executable)))
  const links = [...LINKS.map(([pattern, link]) => executable.replace(pattern, link)), ...onPath]
  const isLasting = (link: string): boolean =>
    !link.startsWith(folder) && !TEMPORARY.test(link) && resolved(link) === executable
  return links.find(isLasting) ?? executable
}

function resolved(path: string): string | null {
  return tryOrNull(() => realpathSync(path))
}
