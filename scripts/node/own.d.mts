/** The version of the checkout's own Node. */
export const PINNED: string

/** Returns the path of the checkout's own Node, if npm has installed one for this system. */
export function ownNode(): string | undefined

/** Returns the files of the command `node` on Windows, for the relative path of the program. */
export function windowsScripts(path: string): Readonly<Record<string, string>>
