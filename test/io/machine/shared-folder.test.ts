// Recognises folders that are synced or shared with other machines. The tests replace what each
// operating system answers.

import child from "node:child_process"
import fs from "node:fs"
import os from "node:os"

import { expect, test } from "vitest"

import { sharedFolder } from "../../../src/io/machine/shared-folder.ts"
import { imitate, replaceIn, setVariables } from "./imitated.ts"

const nothing = (): never => {
  throw new Error("no answer")
}

/** @param files the text of each file. @param real returns the system's own name of a path. */
function files(files: Readonly<Record<string, string>>, real: (path: string) => string): void {
  const realpathSync = Object.assign(real, { native: real })
  replaceIn(fs, {
    realpathSync,
    readFileSync: (path: string) => files[path] ?? nothing(),
    readdirSync: nothing,
    statfsSync: nothing,
  })
}

function windows(): void {
  imitate("win32")
  setVariables({
    OneDrive: "C:\\Users\\u\\OneDrive",
    OneDriveCommercial: "D:\\OneDrive - Firm\\",
    APPDATA: "C:\\Users\\u\\AppData\\Roaming",
  })
  const dropbox = JSON.stringify({ personal: { path: "E:\\Dropbox", host: 1 }, business: null })
  files({ "C:\\Users\\u\\AppData\\Roaming\\Dropbox\\info.json": dropbox }, (path) =>
    path.replace(/^Z:/, "\\\\server\\share"),
  )
}

const MAC_CLOUD = "/people/u/Library/Mobile Documents/com~apple~CloudDocs"
const MAC_MOUNTS = `/dev/disk3s1s1 on / (apfs, sealed, local, read-only, journaled)
/dev/disk3s5 on /System/Volumes/Data (apfs, local, journaled, nobrowse)
//u@server/share on /Volumes/share (smbfs, nodev, nosuid, mounted by u)
/dev/disk4s1 on /Volumes/My disk (on a shelf) (exfat, local, nodev)
`

function mac(): void {
  imitate("darwin")
  replaceIn(os, { homedir: () => "/people/u" })
  replaceIn(child, { execFileSync: () => MAC_MOUNTS })
  files({}, (path) => (path === `${MAC_CLOUD}/Documents` ? "/people/u/Documents" : nothing()))
}

test.each([
  ["C:\\Users\\u\\AppData\\Local\\quorate", null],
  ["C:\\Users\\u\\OneDriver\\quorate", null],
  ["C:\\Users\\u", null],
  ["c:\\users\\u\\onedrive\\Documents\\quorate", "OneDrive"],
  ["D:\\OneDrive - Firm\\quorate", "OneDrive"],
  ["E:\\Dropbox\\a", "Dropbox"],
  ["Z:\\quorate", "a network drive"],
])("on Windows the folder %s is shared by: %s", (path, name) => {
  windows()

  expect(sharedFolder(path)?.name ?? null).toBe(name)
})

test.each([
  ["/people/u/Library/Application Support/quorate", null],
  ["/people/u/Desktop/quorate", null],
  ["/people/u/Documents/quorate", "iCloud Drive"],
  [`${MAC_CLOUD}/quorate`, "iCloud Drive"],
  ["/people/u/Library/CloudStorage/Box-Box/quorate", "a cloud service's folder"],
  ["/Volumes/share/quorate", "smbfs"],
  ["/Volumes/My disk (on a shelf)/quorate", null],
])("on macOS the folder %s is shared by: %s", (path, name) => {
  mac()

  expect(sharedFolder(path)?.name ?? null).toBe(name)
})

test.each([
  [".stfolder", "/people/u/Sync/apps/quorate", "a Syncthing folder"],
  [".sync_9f0c1d2e3a4b.db", "/people/u/Sync", "a Nextcloud or ownCloud folder"],
  ["._sync_9f0c1d2e3a4b.db", "/people/u/Sync/quorate", "a Nextcloud or ownCloud folder"],
  [".stfolder", "/people/u/quorate", null],
  ["my.stfolder", "/people/u/Sync/quorate", null],
])("with the mark %s in Sync the folder %s is shared by: %s", (mark, path, name) => {
  mac()
  imitate("linux")
  const list = (folder: string): readonly string[] => (folder === "/people/u/Sync" ? [mark] : [])
  replaceIn(fs, { readdirSync: list })

  expect(sharedFolder(path)?.name ?? null).toBe(name)
})
