/**
 * `npm run executable`: builds `quorate` as one file that needs no Node, and packs it for other
 * people: an archive, a Debian package on Linux, and their checksums. Everything is in
 * `dist/executable`, or in the directory that `--out` names. `--only-file` leaves out the packages.
 * The build runs on the system that the file is for.
 */

import { execFileSync } from "node:child_process"
import { mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { basename, join, resolve } from "node:path"

import { archive, checksums, RELEASE_NAME } from "./executable/archive.ts"
import { debianPackage } from "./executable/debian.ts"
import { makeExecutable } from "./executable/inject.ts"
import { bareNode, nodeLicence } from "./executable/node.ts"
import { bootScript, scripts } from "./executable/scripts.ts"
import { warmUp } from "./executable/warm-up.ts"
import { licenceOf, licencesOf } from "./licences.ts"
import { sbomOf, withNode } from "./sbom.ts"
import { toolArguments } from "../cluster/tool-arguments.ts"
import { ROOT } from "../cluster/programs.ts"

const USAGE = `usage: npm run executable -- [--only-file] [--out DIRECTORY]

Builds quorate as one file that needs no Node, with an archive, a Debian package and checksums.

  --only-file      leave out the packages
  --out DIRECTORY  where to put the results (default: dist/executable)`

const { values: flags } = toolArguments(USAGE, {
  options: { "only-file": { type: "boolean" }, out: { type: "string" } },
})
const OUT = resolve(flags.out ?? join(ROOT, "dist/executable"))
/** Everything is made here and moved when it is complete, so no half-written file is ever taken. */
const PARTS = join(OUT, "parts")
const KEYRING = join(ROOT, "node_modules/@napi-rs")

const say = (text: string): void => void process.stdout.write(`${text}\n`)

say("Building the command")
// The gateway's page and the manual page come from the npm package, which this builds if a source
// has changed.
await import("./build.ts")
rmSync(PARTS, { recursive: true, force: true })
mkdirSync(PARTS, { recursive: true })
const node = bareNode(PARTS)
const { metafile, sources } = await scripts()
const keyring = keyringPackage()
const assets = {
  ...filesIn(join(ROOT, "dist/lib/page"), "page/"),
  "keyring.node": keyring.binary,
  ...Object.fromEntries(Object.entries(sources).map(([name, text]) => [name, part(name, text)])),
}

say("Running some commands, to put V8's compiled code into the executable")
const compiled = join(PARTS, "compiled")
mkdirSync(compiled)
const executable = join(PARTS, process.platform === "win32" ? "quorate.exe" : "quorate")
makeExecutable(executable, { node, mainScript: await bootScript(compiled), assets })
await warmUp(executable, compiled)
makeExecutable(executable, {
  node,
  mainScript: await bootScript(null),
  assets: { ...assets, ...filesIn(compiled) },
})
say("Loading the keychain's native code")
execFileSync(executable, ["--quorate-program=load-keyring"], { stdio: "inherit" })
const licences = join(PARTS, "third-party-licenses.txt")
const native = [join(KEYRING, "keyring"), keyring.directory]
const texts = [licencesOf([metafile]), ...native.map(licenceOf), nodeLicence()]
writeFileSync(licences, texts.join("\n"))
const components = JSON.stringify(withNode(sbomOf([metafile], native)), null, 2)
const sbom = part(`${RELEASE_NAME}.cdx.json`, `${components}\n`)
const made = [executable, licences, sbom]

if (flags["only-file"] !== true) {
  const files = {
    executable,
    licences,
    licence: join(ROOT, "LICENSE"),
    manual: join(ROOT, "dist/quorate.1"),
  }
  say("Packing the archive")
  const packed = [archive(files, PARTS)]
  if (process.platform === "linux") {
    say("Packing the Debian package")
    const debian = debianPackage(files, PARTS)
    if (debian === null) say("There is none, because this system has no dpkg-deb")
    else packed.push(debian)
  }
  made.push(...packed, checksums(packed, PARTS))
}
say("Done:")
for (const path of made) {
  const place = join(OUT, basename(path))
  renameSync(path, place)
  say(`  ${place}`)
}
rmSync(PARTS, { recursive: true })

function part(name: string, text: string): string {
  const path = join(PARTS, name)
  writeFileSync(path, text)
  return path
}

function filesIn(directory: string, prefix: string = ""): Readonly<Record<string, string>> {
  const names = readdirSync(directory)
  return Object.fromEntries(names.map((name) => [`${prefix}${name}`, join(directory, name)]))
}

/** npm has installed the keychain's native code for this system in a package of its own. */
function keyringPackage(): { readonly directory: string; readonly binary: string } {
  const prefix = `keyring-${process.platform}-${process.arch}`
  const name = readdirSync(KEYRING).find((entry) => entry.startsWith(prefix))
  if (name === undefined) throw new Error(`@napi-rs/${prefix} is not installed: run npm install`)
  const directory = join(KEYRING, name)
  const binary = readdirSync(directory).find((file) => file.endsWith(".node")) ?? ""
  return { directory, binary: join(directory, binary) }
}
