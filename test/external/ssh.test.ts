// Two machines without Node. One has the executable and a login, and adds the other one over a real
// SSH connection, although it accepts no connections itself. Their network and keys only exist in
// the test.

import { execFileSync } from "node:child_process"
import { createHash } from "node:crypto"
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { startAuthorizationServer } from "../../cluster/authorization-server/start.ts"
import { type ProgramResult, LocalNetwork, type Machine } from "../../cluster/machines.ts"
import { programOf } from "../../cluster/programs.ts"
import { builtExecutable } from "../process/built-executable.ts"
import { visit } from "../process/cli/person.ts"
import { dropIncoming } from "./laptop-network.ts"
import { removeFolder } from "../helpers/folders.ts"

const PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/**
 * Runs a shell script on a machine that has no Node on its path. Other tools are found as usual.
 */
function script(machine: Machine, text: string): Promise<ProgramResult> {
  const bin = join(machine.home, "bin")
  const hidden = "for node in $(command -v node); do mount --bind /dev/null $node; done"
  const all = `export PATH=${bin}:${PATH}; ${hidden}; ${text}`
  return machine.start("sh", ["-c", all]).ended
}

/** Starts an SSH server on `to`, and gives `from` a key for it and the name `nas`. */
async function connect(from: Machine, to: Machine, address: string): Promise<void> {
  const [client, server] = [from, to].map(({ home }) => {
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", join(home, "key")])
    return join(home, "key")
  }) as [string, string]
  const run = `exec env HOME=${to.home} TMPDIR=${to.home} PATH=${PATH} sh -c "$SSH_ORIGINAL_COMMAND"`
  const config = [
    `ListenAddress ${address}`,
    `HostKey ${server}`,
    `AuthorizedKeysFile ${client}.pub`,
    "PidFile none",
    "StrictModes no",
    "UsePAM yes",
    `ForceCommand ${run}`,
  ]
  writeFileSync(join(to.home, "sshd"), `${config.join("\n")}\n`)
  const started = `mkdir -p /run/sshd && exec $(command -v sshd) -f ${to.home}/sshd`
  expect(await script(to, started)).toMatchObject({ code: 0, stderr: "" })
  const known = join(from.home, "known")
  writeFileSync(known, `nas ${readFileSync(`${server}.pub`, "utf8")}`)
  const options = [`HostName=${address}`, "HostKeyAlias=nas", `UserKnownHostsFile=${known}`]
  const given = options.map((option) => `-o ${option}`).join(" ")
  const bin = join(from.home, "bin")
  mkdirSync(bin, { recursive: true })
  const call = `/usr/bin/ssh -F none ${given} -i ${client} "$@"`
  // With CUT, the end of a copied file is lost on the way.
  const ssh = `#!/bin/sh
case "$CUT$*" in yes*mktemp*) head -c 100000 | ${call}; exit ;; esac
exec ${call}
`
  writeFileSync(join(bin, "ssh"), ssh, { mode: 0o755 })
}

test("the executable logs in without Node, and adds a second machine over SSH, on which it leaves a complete copy or none", async () => {
  const executable = builtExecutable()
  const server = await startAuthorizationServer()
  onTestFinished(() => server.close())
  const directory = mkdtempSync(join(tmpdir(), "quorate-ssh-"))
  onTestFinished(() => removeFolder(directory))
  const network = await LocalNetwork.make(directory)
  onTestFinished(() => network.close())
  const port = Number(new URL(server.issuer).port)
  const laptop = await network.machine("laptop", 2, port)
  const nas = await network.machine("nas", 3, port)
  await connect(laptop, nas, "10.77.0.3")
  dropIncoming(laptop)

  const said = join(laptop.home, "said")
  const client = `--issuer ${server.issuer} --client-id ${server.clientId} --key file`
  const first = script(laptop, `exec ${executable} up ${client} 2> ${said}`)
  const page = await vi.waitFor(
    () =>
      /or open (\S+)/.exec(readFileSync(said, "utf8"))?.[1] ??
      Promise.reject(new Error("no code yet")),
  )
  await visit(page)
  expect(await first).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("quorate runs here"),
  })

  const invite = `exec ${executable} invite --ssh nas`
  const bin = join(nas.home, ".local/bin")
  const copy = join(bin, "quorate")
  const arm = join(laptop.home, "arm")
  writeFileSync(
    arm,
    Buffer.from("7f454c46020101000000000000000000 0200b700".replace(" ", ""), "hex"),
  )

  const foreign = await script(laptop, `${invite} --program ${arm}`)
  const damaged = await script(laptop, `export CUT=yes; ${invite}`)
  const left = readdirSync(bin)
  const invited = await script(laptop, invite)
  const again = await script(laptop, invite)
  const tokens = await Promise.all([
    script(laptop, `exec ${executable} token`),
    script(nas, `exec ${copy} token`),
  ])

  expect(foreign).toMatchObject({ code: 2, stderr: expect.stringContaining("Linux aarch64") })
  expect(damaged).toMatchObject({ code: 2, stderr: expect.stringContaining("never started") })
  expect(left).toEqual([])
  expect(again).toMatchObject({ code: 0, stderr: expect.stringContaining("has quorate already") })
  expect(invited).toMatchObject({ code: 0, stdout: "nas shares the login now.\n" })
  expect(invited.stderr).toContain("nas has quorate now")
  expect(invited.stderr).not.toMatch(/QUORATE\d/)
  expect(invited.stderr).not.toContain("only through SSH")
  expect(hashOf(copy)).toBe(hashOf(executable))
  expect(tokens[0]).toMatchObject({ code: 0, stdout: expect.stringMatching(/./) })
  expect(tokens[1].stdout).toBe(tokens[0].stdout)
  expect(server.counters()).toMatchObject({ tokensSentTwice: 0 })
  expect(existsSync(join(directory, "laptop/.local/bin"))).toBe(false)
}, 900_000)

/** A laptop with a login, and a server that has quorate. Only its SSH port is open. */
async function onlySsh() {
  const server = await startAuthorizationServer({ secondLogin: "single-grant" })
  onTestFinished(() => server.close())
  const directory = mkdtempSync(join(tmpdir(), "quorate-ssh-"))
  onTestFinished(() => removeFolder(directory))
  const network = await LocalNetwork.make(directory)
  onTestFinished(() => network.close())
  const port = Number(new URL(server.issuer).port)
  const laptop = await network.machine("laptop", 2, port)
  const nas = await network.machine("nas", 3, port)
  await connect(laptop, nas, "10.77.0.3")
  dropIncoming(laptop)
  dropIncoming(nas, 22)
  // `script` hides the system's Node.
  const node = join(directory, "node")
  copyFileSync(process.execPath, node)
  const command = `#!/bin/sh\nexec ${node} ${programOf("packages/cli/src/entry.ts")} "$@"\n`
  for (const bin of [
    join(laptop.home, "bin"),
    join(nas.home, "bin"),
    join(nas.home, ".local/bin"),
  ]) {
    mkdirSync(bin, { recursive: true })
    writeFileSync(join(bin, "quorate"), command, { mode: 0o755 })
  }
  const storage = join(directory, "private.git")
  execFileSync("git", ["init", "--quiet", "--bare", storage])
  await laptop.run([
    "init",
    "--issuer",
    server.issuer,
    "--client-id",
    server.clientId,
    "--key",
    "file",
  ])
  await laptop.run(["login", "--import", "-"], JSON.stringify(await server.mint()))
  const refreshInTurn = async (): Promise<void> => {
    for (const machine of [nas, nas, laptop, laptop])
      expect(await script(machine, `exec quorate token --force`)).toMatchObject({ code: 0 })
    // A device's first command may only find the other one's token.
    expect(server.counters().refreshes).toBeGreaterThanOrEqual(3)
    expect(server.counters().tokensSentTwice).toBe(0)
  }
  const addDesk = (): Promise<Machine> => network.machine("desk", 4, port)
  return { addDesk, laptop, nas, refreshInTurn, storage }
}

test("a server with only SSH open is paired through it, and gets the storage witness that the user names", async () => {
  const { laptop, refreshInTurn, storage } = await onlySsh()
  await laptop.quorate("run").prints("started")

  const terminal = 'script -qec "quorate invite --ssh nas" /dev/null'
  const invited = await script(laptop, `while sleep 1; do echo ${storage}; done | ${terminal}`)

  expect(invited.code, invited.stdout).toBe(0)
  expect(invited.stdout).toMatch(
    /reached only through SSH[^]*Its URL[^]*witness on nas[^]*both devices have/,
  )
  await refreshInTurn()
}, 300_000)

test("a third computer with only SSH open gets its vote before the tunnel closes", async () => {
  const { addDesk, laptop, refreshInTurn, storage } = await onlySsh()
  const desk = await addDesk()
  await laptop.quorate("run").prints("started")
  await laptop.run(["witness", storage])
  const invitation = laptop.quorate("invite", "--dial", "10.77.0.4:4001")
  const ticket = await invitation.prints("\n")
  await desk.run(["join", "-"], ticket)

  const log = join(laptop.home, "terminal")
  const after = (words: string): string => `until grep -qs "${words}" ${log}; do sleep 1; done`
  const answers = `${after("y/N")}; echo y; ${after("skip:")}; echo ${storage}; ${after("shares the login now")}`
  const invited = await script(
    laptop,
    `(${answers}) | script -qfec "quorate invite --ssh nas" ${log}`,
  )

  expect(invited.code, invited.stdout).toBe(0)
  expect(invited.stdout).toMatch(/Let nas vote[^]*witness on nas[^]*Done\. This device gets tokens/)
  await refreshInTurn()
}, 300_000)

test("without a terminal, the commands for the storage witness are named, and the inviter keeps its vote", async () => {
  const { laptop, nas, refreshInTurn, storage } = await onlySsh()

  const invited = await script(laptop, "exec quorate invite --ssh nas")

  expect(invited).toMatchObject({ code: 0, stdout: "nas shares the login now.\n" })
  expect(invited.stderr).toContain("Run `quorate witness URL` here, and then on nas.")
  const tokenOf = (machine: Machine) => script(machine, `exec quorate token`)
  expect(await tokenOf(nas)).toMatchObject({ code: 0, stdout: (await tokenOf(laptop)).stdout })
  expect((await script(laptop, "exec quorate devices")).stdout).toMatch(/laptop.*leader/)
  for (const machine of [laptop, nas])
    expect(await script(machine, `exec quorate witness ${storage}`)).toMatchObject({
      code: 0,
    })
  await refreshInTurn()
}, 300_000)

const hashOf = (file: string): string =>
  createHash("sha256").update(readFileSync(file)).digest("hex")
