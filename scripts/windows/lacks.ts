/**
 * Everything that Wine 8 does differently from Windows 10, with a remedy.
 * {@link withoutPlaceholders} and {@link libraryWithoutCode} are for the setup. The rest replaces
 * functions of Node if this file is loaded before a program (`--import`). The product's own code is
 * never changed.
 *
 * There is no remedy for the following: a second server can get the same pipe, which Windows
 * rejects. `whoami` and `icacls` don't say who may read a folder. `schtasks` starts no task. `cmd`
 * can't run commands that npm has installed. There is no git.
 *
 * As a working directory, `/` is Linux's root, the drive `Z:`. So quorate's background processes run
 * on another drive than their parents, and would find Linux's `/etc` and `/proc` there. This is left
 * as it is, because it reveals code that depends on the current drive.
 */

import childProcess from "node:child_process"
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import net from "node:net"
import { dirname, join, resolve } from "node:path"

/**
 * V8 reserves memory with placeholders of `VirtualAlloc2`, which Wine doesn't have. If the function
 * is missing, V8 uses its older method.
 */
export function withoutPlaceholders(node: Buffer): Buffer {
  const at = node.indexOf("VirtualAlloc2\0")
  if (at !== -1) node.write("X", at + "VirtualAlloc".length)
  return node
}

const RVA = 0x1000
const SECTION_BYTES = 0x200

/**
 * Makes `bcryptprimitives.dll` for the keychain's program. This DLL contains no code. Its only
 * function is a reference to another one in `advapi32.dll`.
 */
export function libraryWithoutCode(): Buffer {
  const head = Buffer.alloc(SECTION_BYTES)
  const data = Buffer.alloc(SECTION_BYTES)
  // The export directory has one function. Its name is at 0x60, and the function that it refers to
  // is named at 0x80.
  const directory = [RVA + 0x40, 1, 1, 1, RVA + 0x28, RVA + 0x2c, RVA + 0x30]
  directory.forEach((value, index) => data.writeUInt32LE(value, 12 + 4 * index))
  data.writeUInt32LE(RVA + 0x80, 0x28)
  data.writeUInt32LE(RVA + 0x60, 0x2c)
  data.write("bcryptprimitives.dll", 0x40)
  data.write("ProcessPrng", 0x60)
  data.write("advapi32.SystemFunction036", 0x80)
  head.write("MZ")
  head.writeUInt32LE(0x40, 0x3c)
  head.write("PE", 0x40)
  let at = 0x44
  const put = (bytes: 2 | 4 | 8, ...values: readonly number[]): void => {
    for (const value of values) {
      if (bytes === 8) head.writeBigUInt64LE(BigInt(value), at)
      else head.writeUIntLE(value, at, bytes)
      at += bytes
    }
  }
  // The header of a library for x64 with one section. Then the optional header of PE32+.
  put(2, 0x8664, 1)
  put(4, 0, 0, 0)
  put(2, 0xf0, 0x2022)
  put(2, 0x20b, 0)
  put(4, 0, SECTION_BYTES, 0, 0, RVA)
  put(8, 0x2_b000_0000)
  put(4, RVA, SECTION_BYTES)
  put(2, 6, 0, 0, 0, 6, 0)
  put(4, 0, 0x2000, SECTION_BYTES, 0)
  put(2, 2, 0x100)
  put(8, 0x100000, 0x1000, 0x100000, 0x1000)
  // Of the 16 directories, only the first one exists.
  put(4, 0, 16, RVA, 0xa0)
  at += 15 * 8
  head.write(".edata", at)
  at += 8
  put(4, SECTION_BYTES, RVA, SECTION_BYTES, SECTION_BYTES, 0, 0, 0, 0x4000_0040)
  return Buffer.concat([head, data])
}

const START = "C:\\windows\\system32\\start.exe"
/** A list of the links that replace junctions, one per line. */
const LINKS = "C:\\links.txt"
const PAUSE_MS = 5
const LINUX_MS = 60_000

const { existsSync, rmSync, symlinkSync } = fs
const { rm } = fs.promises
const { execFileSync, spawn, spawnSync } = childProcess

/** Returns the path of a file for Linux programs. */
function ofLinux(path: string): string {
  const whole = resolve(path)
  const prefix = (process.env["WINECONFIGDIR"] ?? "").replace(/^.*?z:/i, "")
  const place = /^z:/i.test(whole) ? "" : `${prefix}\\drive_${whole[0]?.toLowerCase()}`
  return (place + whole.slice(2)).replaceAll("\\", "/")
}

/** Runs a Linux program. Wine doesn't wait for it, so it creates a file when it is done. */
function linux(...command: readonly string[]): void {
  const script = `C:\\linux-${process.pid}.sh`
  const done = `${script}.done`
  const line = command.map((word) => `'${word.replaceAll("'", String.raw`'\''`)}'`).join(" ")
  fs.writeFileSync(script, `${line}\n: >'${ofLinux(done)}'\n`)
  spawnSync(START, ["/unix", "/bin/sh", ofLinux(script)], { stdio: "ignore" })
  for (const endMs = Date.now() + LINUX_MS; !existsSync(done);) {
    if (Date.now() > endMs) throw new Error(`no end: ${line}`)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS)
  }
  rmSync(script)
  rmSync(done)
}

const links = (): readonly string[] =>
  existsSync(LINKS) ? fs.readFileSync(LINKS, "utf8").split("\n").filter(Boolean) : []

/** Wine shows a link as a folder, and would delete the files that the link leads to. */
function removeLinks(path: fs.PathLike): void {
  const top = resolve(String(path))
  const inside = links().filter((link) => link === top || link.startsWith(`${top}\\`))
  if (inside.length === 0) return
  linux("rm", "-f", ...inside.map((link) => ofLinux(link)))
  const left = inside.find((link) => existsSync(link))
  if (left !== undefined) throw new Error(`the link is still there: ${left}`)
  const others = links().filter((link) => !inside.includes(link))
  fs.writeFileSync(LINKS, others.map((link) => `${link}\n`).join(""))
}

function help(): void {
  Object.assign(fs, {
    // There are no junctions.
    symlinkSync: (target: string, path: string, type?: fs.symlink.Type) => {
      if (type !== "junction") return symlinkSync(target, path, type)
      fs.appendFileSync(LINKS, `${resolve(path)}\n`)
      linux("ln", "-sn", ofLinux(resolve(dirname(path), target)), ofLinux(path))
    },
    rmSync: (path: fs.PathLike, options?: fs.RmOptions) => {
      removeLinks(path)
      rmSync(path, options)
    },
  })
  fs.promises.rm = async (path, options) => {
    removeLinks(path)
    await rm(path, options)
  }
  // There is no `TCP_KEEPIDLE`. `fetch` asks for it before it has connected, and would then fail.
  net.Socket.prototype.setKeepAlive = function setKeepAlive() {
    return this
  }
  // A process with its own options, such as the sender of `refreshOnce`, needs this file too.
  Object.assign(childProcess, {
    spawn: (file: string, args: readonly string[], options?: childProcess.SpawnOptions) => {
      const { env } = options ?? {}
      if (env?.["NODE_OPTIONS"] === undefined) return spawn(file, args, options ?? {})
      const NODE_OPTIONS = `--import=${import.meta.url} ${env["NODE_OPTIONS"]}`
      return spawn(file, args, { ...options, env: { ...env, NODE_OPTIONS } })
    },
  })
  // There is no `tar`, a part of Windows since 2018.
  Object.assign(childProcess, {
    execFileSync: (file: string, args: readonly string[], options: { readonly cwd: string }) => {
      if (file !== "tar") return execFileSync(file, args, options)
      const [flags = "", archive = ""] = args
      return linux("tar", flags, ofLinux(join(options.cwd, archive)), "-C", ofLinux(options.cwd))
    },
  })
  // There is no `sh`, which Git brings to the machines of CI. Programs only ask it whether the
  // checkout is built, and this copy is.
  Object.assign(childProcess, {
    spawnSync: (file: string, ...more: readonly object[]) =>
      file === "sh" ? { status: 0 } : Reflect.apply(spawnSync, childProcess, [file, ...more]),
  })
  syncBuiltinESMExports()
}

if (process.platform === "win32") help()
