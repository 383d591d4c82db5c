// Access lists of Windows. The tests replace the programs `whoami` and `icacls` with scripts that
// answer in the documented form.

import child from "node:child_process"
import { writeFileSync } from "node:fs"

import { expect, test } from "vitest"

import {
  restrictFolderToOwner,
  otherReaders,
  systemTool,
} from "../../../../src/io/machine/windows/access.ts"
import { replaceIn } from "../imitated.ts"

const OWN = "S-1-5-21-1004336348-1177238915-682003330-1001"

function answer(run: (program: string, args: readonly string[]) => string): void {
  replaceIn(child, { execFileSync: run })
}

/** Answers as the programs of Windows do. Returns the calls. */
function windows(list: string): readonly string[][] {
  const calls: string[][] = []
  answer((program, args) => {
    calls.push([program, ...args])
    if (program === systemTool("whoami")) return `"desk\\jürgen","${OWN}"\r\n`
    if (args[1] === "/save") writeFileSync(args[2]!, `quorate\r\n${list}\r\n`, "utf16le")
    return "processed file: ..."
  })
  return calls
}

test("a new profile directory on Windows is closed to all but its user and the system", () => {
  const calls = windows("")

  restrictFolderToOwner("D:\\quorate")

  expect(calls.at(-1)).toEqual([
    systemTool("icacls"),
    "D:\\quorate",
    "/inheritance:r",
    "/grant:r",
    `*${OWN}:(OI)(CI)F`,
    "*S-1-5-18:(OI)(CI)F",
  ])
})

test.each([
  [`D:PAI(A;OICI;FA;;;${OWN})(A;OICI;FA;;;SY)`, []],
  ["D:AI(A;OICIID;FA;;;BA)(A;OICIIOID;GA;;;CO)(A;ID;0x100116;;;WD)", []],
  ["D:AI(A;OICIID;0x1200a9;;;BU)(A;CIID;LC;;;BU)", ["every user of this machine"]],
  ["D:AI(A;OICIIOID;SDGXGWGR;;;AU)(D;;FA;;;WD)", ["every user who has logged on"]],
  ["D:(A;OICI;FR;;;S-1-5-21-1-2-3-1002)", ["S-1-5-21-1-2-3-1002"]],
])("the access list %s of Windows lets others read: %j", (list, others) => {
  windows(list)

  expect(otherReaders("D:\\quorate")).toEqual(others)
})

test("if Windows does not say who can read a folder, no user is reported", () => {
  answer(() => {
    throw new Error("not found")
  })

  expect(otherReaders("D:\\quorate")).toBe(null)
  expect(() => restrictFolderToOwner("D:\\quorate")).not.toThrow()
})
