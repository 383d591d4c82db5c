/**
 * Access lists on Windows, where modes such as 0600 mean nothing and a new file gets the list of
 * its folder. A file in the user's own folder is therefore closed to other users. A file in a
 * folder at the root of a drive can be read, and often written, by every user of the machine.
 */

import { randomBytes } from "node:crypto"
import { readFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { removeFile } from "../../files/remove.ts"
import { runTool } from "../system-tool.ts"
import { tryOrLog } from "../log.ts"

export const isWindows = (): boolean => process.platform === "win32"

/**
 * Returns the whole path of a system program, because Windows looks for a bare name in the working
 * directory first.
 */
export function systemTool(name: string): string {
  return `${process.env["SystemRoot"] ?? "C:\\Windows"}\\System32\\${name}.exe`
}

/**
 * Closes a new folder, and everything that will be made in it, to everybody except this user and
 * the system. It stays open if the system rejects that.
 */
export function restrictFolderToOwner(folder: string): void {
  tryOrLog("cannot restrict a folder to its owner", () => {
    const rights = [ownSid(), SYSTEM_SID].map((sid) => `*${sid}:(OI)(CI)F`)
    runTool(systemTool("icacls"), [folder, "/inheritance:r", "/grant:r", ...rights])
  })
}

/**
 * Returns who can read new files in this folder, apart from this user and the administrators.
 * Returns null if the system doesn't say.
 */
export function otherReaders(folder: string): readonly string[] | null {
  const file = join(tmpdir(), `quorate-${randomBytes(6).toString("hex")}.acl`)
  try {
    const own = ownSid()
    runTool(systemTool("icacls"), [folder, "/save", file])
    // The text is in UTF-16. Apart from the folder's name it is all ASCII.
    const text = readFileSync(file, "latin1").replaceAll("\0", "")
    const readers = readersIn(text).filter((sid) => sid !== own && !TRUSTED.test(sid))
    return [...new Set(readers)].map((sid) => GROUPS[sid] ?? sid)
  } catch {
    return null
  } finally {
    removeFile(file)
  }
}

const SYSTEM_SID = "S-1-5-18"
/**
 * The system, administrators, the owner, and services of the system. They can read everything in
 * any case.
 */
const TRUSTED = /^(?:SY|BA|LA|CO|OW|S-1-5-80-.*)$/
/**
 * Describes the groups that access lists name by two letters (Security Descriptor Definition
 * Language, "SID Strings").
 */
const GROUPS: Readonly<Record<string, string>> = {
  WD: "everybody",
  AU: "every user who has logged on",
  BU: "every user of this machine",
  DU: "every user of the domain",
  IU: "everybody who is logged on here",
  AC: "every sandboxed application",
}

/** Returns the security identifier of this process's user. Throws if the system doesn't say. */
export function ownSid(): string {
  const answer = runTool(systemTool("whoami"), ["/user", "/fo", "csv", "/nh"])
  const sid = /"(S-1-[\d-]+)"\s*$/.exec(answer)?.[1]
  if (sid === undefined) throw new Error("whoami printed no SID")
  return sid
}

/**
 * Returns the entries that allow reading, as in `D:PAI(A;OICI;FA;;;SY)(A;OICIID;0x1200a9;;;BU)`.
 */
function readersIn(list: string): readonly string[] {
  const entries = [...list.matchAll(/\((?:A|XA);[A-Z]*;(\w+);[^;]*;[^;]*;([\w-]+)/g)]
  return entries.flatMap(([, rights = "", sid = ""]) => {
    const mayRead = rights.startsWith("0x")
      ? (Number(rights) & 1) !== 0
      : /^(?:..)*(?:FA|FR|GA|GR|CC)/.test(rights)
    return mayRead ? [sid] : []
  })
}
