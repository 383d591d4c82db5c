/**
 * The first step of `npm start` and `npm test`: installs the packages that package-lock.json names,
 * unless they are there, and builds what has changed. It is JavaScript, so that a Node that is too
 * old for the other files can run it and say so.
 *
 * With `--installed` it only builds. That is the `postprepare` script, which npm runs only for the
 * project that it installs into. Users of the tarball would be asked to approve a `prepare` script.
 */

import { spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, readFileSync } from "node:fs"
import { createInterface } from "node:readline"

/** npm's own record of what it has installed. */
const INSTALLED = "node_modules/.package-lock.json"
const LOOK_MS = 500
/**
 * Where nothing can be drawn over, such as in a log, there is a new line only at each of these
 * steps.
 */
const STEP_PERCENT = 25
const WIDTH = 40

const required = Number(readJson("package.json").engines.node.replace(">=", ""))
const running = process.versions.node
if (parseInt(running) < required)
  fail(`quorate needs Node ${required} or later, and this is ${running}.`)

const locked = Object.entries(readJson("package-lock.json").packages).filter(([path]) =>
  path.startsWith("node_modules/"),
)
// Node 12 can't parse a top-level `await`, and Debian 11 and Ubuntu 22.04 have that version.
void main()

async function main() {
  if (!process.argv.includes("--installed") && !isInstalled()) await install()
  if (existsSync("node_modules/esbuild")) {
    const { linkCommand } = await import("./build.ts")
    linkCommand()
  } else if (areToolsOmitted()) {
    process.stderr.write("quorate isn't built without its development packages.\n")
  } else {
    fail(
      `quorate can't be built: its development packages are missing. Run \`npm install\` in ${process.cwd()}`,
    )
  }
}

function readJson(path) {
  return JSON.parse(readFileSync(path, "utf8"))
}

function fail(line) {
  process.stderr.write(`${line}\n`)
  process.exit(1)
}

function isInstalled() {
  const installed = existsSync(INSTALLED) ? readJson(INSTALLED).packages : {}
  // Optional packages may be for another system.
  return locked.every(([path, { optional, version }]) =>
    path in installed ? installed[path].version === version : optional,
  )
}

function areToolsOmitted() {
  const { NODE_ENV, npm_config_dry_run, npm_config_package_lock_only } = process.env
  // npm sets NODE_ENV for `--omit=dev`.
  return (
    NODE_ENV === "production" || [npm_config_dry_run, npm_config_package_lock_only].includes("true")
  )
}

async function install() {
  process.stdout.write("Setting up this checkout, once. It takes some minutes.\n")
  const progress = showProgress()
  // npm is a script on Windows, which only a shell starts.
  const npm = spawn("npm install --no-progress --loglevel=http", {
    shell: true,
    stdio: ["inherit", "inherit", "pipe"],
  })
  const errors = []
  createInterface({ input: npm.stderr }).on("line", (line) => {
    if (line.startsWith("npm http")) progress.lookedUp()
    // This log level adds the warnings that `.npmrc` turns off.
    else if (!/^npm (?:warn|notice)/i.test(line)) errors.push(line)
  })
  const [code] = await once(npm, "close")
  progress.stop()
  if (code !== 0) fail(errors.join("\n"))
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
