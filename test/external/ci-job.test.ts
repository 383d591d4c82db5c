// Follows the manual's page for CI jobs with its own commands: a server with quorate and OpenSSH,
// and jobs that have only rclone, `ssh` and three secrets. Their network exists only in the test, so
// rclone's calls to the storage service fail after it has got its token.

import { execFileSync } from "node:child_process"
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { startAuthorizationServer } from "../../cluster/authorization-server/start.ts"
import { LocalNetwork, type Machine, type ProgramResult } from "../../cluster/machines.ts"
import { programOf } from "../../cluster/programs.ts"
import { blocks } from "../helpers/docs.ts"
import { removeFolder } from "../helpers/folders.ts"

const [MAKE_FILE, MAKE_KEY, JOB, REVOKE] = blocks("bash", ["packages/gateway/docs/ci-jobs.md"]).map(
  ({ text }) => text,
) as [string, string, string, string]
const [FORWARD] = blocks("bash", ["packages/gateway/docs/containers.md"])

/** Fails unless an HTTP server responds at port 9000. */
const ASK = String.raw`exec 3<> /dev/tcp/127.0.0.1/9000; echo $'GET / HTTP/1.0\r\n\r' >&3; grep HTTP <&3`

/** `quorate` confirms as the reader would, and `rclone lsf` prints its token instead of files. */
const COMMANDS = `
quorate() {
  case $1 in adopt | release) set -- "$@" --yes ;; esac
  '${process.execPath}' '${programOf("packages/cli/src/entry.ts")}' "$@"
}
rclone() {
  [ "$1" = --config ] || { command rclone "$@"; return; }
  command rclone "$@" --retries 1 --low-level-retries 1 --contimeout 2s || true
  sed -n 's/.*"access_token":"\\([^"]*\\)".*/\\1/p' "$2"
}
`

/** Runs commands of the manual with the places of this test. */
function shell(
  machine: Machine,
  text: string,
  secrets: readonly string[] = [],
): Promise<ProgramResult> {
  const here = text
    .replaceAll("me@server.example", "root@server.example")
    .replaceAll("server.example", "10.77.0.2")
    .replaceAll("/etc/ssh/ssh_host_ed25519_key", "~/host")
  return machine.start("env", [...secrets, "bash", "--norc", "-euc", COMMANDS + here]).ended
}

async function succeeds(machine: Machine, text: string): Promise<string> {
  const { code, stderr, stdout } = await shell(machine, text)
  expect(code, stderr).toBe(0)
  return stdout.trim()
}

/** A server that has adopted rclone's file, and the file for the jobs. */
async function adoptedOnServer() {
  const as = await startAuthorizationServer({ accessTokenTtlSeconds: 3_600 })
  onTestFinished(() => as.close())
  const directory = mkdtempSync(join(tmpdir(), "quorate-ci-"))
  onTestFinished(() => removeFolder(directory))
  const network = await LocalNetwork.make(directory)
  onTestFinished(() => network.close())
  const machine = (name: string, host: number): Promise<Machine> =>
    network.machine(name, host, Number(new URL(as.issuer).port))
  const server = await machine("server", 2)
  const { refresh_token: first } = await as.mint()
  const token = { access_token: "old", refresh_token: first, expiry: "2020-01-01T00:00:00Z" }
  const remote = `type = box\nclient_id = ${as.clientId}\ntoken_url = ${as.tokenEndpoint}`
  const other = "[other]\ntype = sftp\nhost = private.example\n"
  mkdirSync(join(server.home, ".config/rclone"), { recursive: true })
  const text = `[files]\n${remote}\ntoken = ${JSON.stringify(token)}\n${other}`
  writeFileSync(join(server.home, ".config/rclone/rclone.conf"), text)
  const init = `quorate init --token-endpoint ${as.tokenEndpoint} --client-id ${as.clientId} --key file`
  await succeeds(server, `${init}\nquorate adopt ~/.config/rclone/rclone.conf\n${MAKE_FILE}`)
  const read = (name: string): string => readFileSync(join(server.home, name), "utf8").trim()
  return { as, machine, read, server }
}

test("jobs get each new token with one fixed secret, whose key reaches nothing else, until it is revoked", async () => {
  const { as, machine, read, server } = await adoptedOnServer()
  execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", join(server.home, "host")])
  const sshd = `-f /dev/null -h ~/host -o AuthorizedKeysFile=$HOME/.ssh/authorized_keys -o StrictModes=no -o PidFile=none -o UsePAM=yes`
  await succeeds(server, `mkdir /run/sshd\n/usr/sbin/sshd ${sshd}\n${MAKE_KEY}`)
  const names = { JOB_FILE: "job.conf", JOB_KEY: "job.key", JOB_HOST: "job.host" }
  const secrets = Object.entries(names).map(([name, file]) => `${name}=${read(file)}`)
  const jobs = [await machine("job1", 3), await machine("job2", 4)] as const
  expect(read("job.conf")).not.toContain("private.example")

  for (const _ of ["first round", "second round"]) {
    const token = await succeeds(server, "quorate token --force")
    const ran = await Promise.all(jobs.map((job) => shell(job, JOB, secrets)))
    expect(ran.map(({ stderr, stdout }) => stdout.trim() || stderr)).toEqual([token, token])
  }
  expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })

  const ssh = `ssh -i ${server.home}/job.key -o UserKnownHostsFile=${server.home}/job.host`
  const others = [
    ["me@server.example echo shell", /^$/],
    ["-W 127.0.0.1:22 me@server.example", /administratively prohibited/],
    ["-N -o ExitOnForwardFailure=yes -R 7868:127.0.0.1:22 me@server.example", /forwarding failed/],
    [
      `-fN -L 9000:${server.home}/server.sock me@server.example &> /dev/null\n${ASK}`,
      /^(?:grep.*\n)?$/,
    ],
  ] as const
  for (const [words, says] of others) {
    const { code, stderr, stdout } = await shell(jobs[0], `${ssh} ${words}`)
    expect([code === 0, stdout, stderr]).toEqual([false, "", expect.stringMatching(says)])
  }

  await succeeds(server, REVOKE)
  expect((await shell(jobs[0], JOB, secrets)).stderr).toContain("invalid_grant")
  const own = await succeeds(server, "rclone --config ~/.config/rclone/rclone.conf lsf files:")
  expect(own).toBe(await succeeds(server, "quorate token"))
})

test("a program in a container reaches the gateway's socket through the manual's forwarder", async () => {
  const { machine, server } = await adoptedOnServer()
  const socket = join(server.home, "socket")
  await server.quorate("gateway", "--listen", `unix:${socket}`).prints("listening at")
  const forward = FORWARD?.text.replace("/quorate/socket", socket)

  const token = await succeeds(
    await machine("container", 3),
    `cp ${server.home}/job.conf ~\n${forward}trap "kill $!" EXIT
    until (: > /dev/tcp/127.0.0.1/7867); do sleep 0.1; done
    rclone --config ~/job.conf lsf files:`,
  )

  expect(token).toBe(await succeeds(server, "quorate token"))
})
