/**
 * The first step of `npm start` and `npm test`: installs the packages that package-lock.json names,
 * unless they are there, and builds what has changed. A newcomer's own Node runs this file, which
 * may be too old for all the other files here.
 */

import { spawn } from "node:child_process"
import { existsSync, readFileSync } from "node:fs"
import { createInterface } from "node:readline"

import { isNodeMissing, NODE_PROBLEM, restoreNodeCommand } from "./node/own.mjs"

/** npm's own record of what it has installed. */
const INSTALLED = "node_modules/.package-lock.json"
const BUILD = "node scripts/prepare.mjs --installed"
const LOOK_MS = 500
/**
 * Where nothing can be drawn over, such as in a log, there is a new line only at each of these
 * steps.
 */
const STEP_PERCENT = 25
const WIDTH = 40

const locked = Object.entries(packagesOf("package-lock.json")).filter(([path]) =>
  path.startsWith("node_modules/"),
)
const installed = existsSync(INSTALLED) ? packagesOf(INSTALLED) : {}
// Optional packages may be for another system.
const isInstalled = locked.every(([path, { optional, version }]) =>
  path in installed ? installed[path].version === version : optional,
)
// This comes first, because npm would fetch the checkout's Node again if its command is missing.
restoreNodeCommand()
if (isInstalled && isNodeMissing()) fail(NODE_PROBLEM)
else if (isInstalled) run(BUILD, "inherit")
else {
  process.stdout.write("Setting up this checkout, once. It takes some minutes.\n")
  const progress = showProgress()
  // With `ignore-scripts`, npm doesn't run the second step by itself.
  const npm = run(`npm install --no-progress --loglevel=http && ${BUILD}`, "pipe")
  const errors = []
  createInterface({ input: npm.stderr }).on("line", (line) => {
    if (line.startsWith("npm http")) progress.lookedUp()
    // Most warnings are about Node, which npm installs as well.
    else if (!/^npm (?:warn|notice)/i.test(line)) errors.push(`${line}\n`)
  })
  npm.on("close", () => {
    progress.stop()
    // If npm couldn't install the other packages either, its own errors say why.
    if (existsSync("node_modules/esbuild") && isNodeMissing()) fail(NODE_PROBLEM)
    else process.stderr.write(errors.join(""))
  })
}

function packagesOf(lockFile) {
  return JSON.parse(readFileSync(lockFile, "utf8")).packages
}

function fail(line) {
  process.stderr.write(`${line}\n`)
  process.exitCode = 1
}

/**
 * npm is a script on Windows, which only a shell starts. The shell also finds the checkout's own
 * Node first.
 */
function run(command, stderr) {
  const child = spawn(command, { shell: true, stdio: ["inherit", "inherit", stderr] })
  return child.on("close", (code) => (process.exitCode = code ?? 1))
}

/**
 * npm itself shows only that it is busy. It first looks up each package, then unpacks them, then
 * builds this one.
 */
function showProgress() {
  const files = locked
    .filter(([, { link, optional }]) => !link && !optional)
    .map(([path]) => `${path}/package.json`)
  const { isTTY } = process.stdout
  let lookedUp = 0
  let last = ""
  const show = () => {
    const unpacked = files.filter((file) => existsSync(file)).length
    const step =
      unpacked === files.length
        ? "Building quorate"
        : unpacked > 0
          ? `Unpacking packages: ${percentOf(unpacked)} %`
          : `Looking up packages: ${Math.min(percentOf(lookedUp), 99)} %`
    // npm may be silent for minutes on a busy machine. The seconds show that it isn't stuck.
    const text = isTTY ? `${step} (${Math.floor(performance.now() / 1_000)} s)` : step
    if (text === last) return
    last = text
    process.stdout.write(isTTY ? `\r${text.padEnd(WIDTH)}` : `${text}\n`)
  }
  const percentOf = (count) => {
    const percent = Math.floor((100 * count) / files.length)
    return isTTY ? percent : percent - (percent % STEP_PERCENT)
  }
  const timer = setInterval(show, LOOK_MS)
  return {
    lookedUp() {
      lookedUp += 1
    },
    stop() {
      clearInterval(timer)
      if (isTTY) process.stdout.write(`\r${" ".repeat(WIDTH)}\r`)
    },
  }
}
