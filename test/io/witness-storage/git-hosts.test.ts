// The git storage with real SSH and HTTPS connections.

import { execFileSync, spawn } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { appendFileSync, existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { createServer } from "node:https"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { describe, expect, onTestFinished, test, vi } from "vitest"

import { gitOverSsh, hasSshServer } from "../../../cluster/git-over-ssh.ts"
import { selfSigned } from "../../../packages/gateway/test/certificate.ts"
import {
  describeStorageProblem,
  STORAGE_EN,
  STORAGE_ZH,
} from "../../../src/core/status/storage-texts.ts"
import { gitStorage } from "../../../src/io/witness-storage/git.ts"
import { RateLimitError } from "../../../src/io/witness-storage/rate-limit.ts"
import { SshSockets } from "../../../src/io/witness-storage/ssh-sockets.ts"
import { removeFolder } from "../../helpers/folders.ts"
import { isPosix } from "../../helpers/portable.ts"

function home(): string {
  const path = mkdtempSync(join(tmpdir(), "quorate-git-"))
  onTestFinished(() => removeFolder(path))
  return path
}

function open(url: string, HOME: string, env: NodeJS.ProcessEnv = {}) {
  const closing = new AbortController()
  onTestFinished(() => closing.abort())
  const limit = { ms: 60_000 }
  const storage = gitStorage(url, "object", () => AbortSignal.timeout(limit.ms), {
    closing: closing.signal,
    env: { HOME, PATH: process.env["PATH"], GIT_CONFIG_NOSYSTEM: "1", ...env },
  })
  return { closing, limit, storage }
}

/** Opens an object as the product does, with this process's environment. */
function openHere(url: string, name: string, sshCommand: string) {
  const closing = new AbortController()
  onTestFinished(SshSockets.ofProcess().close)
  const deadline = (): AbortSignal => AbortSignal.timeout(60_000)
  return { closing, ...gitStorage(url, name, deadline, { closing: closing.signal, sshCommand }) }
}

function program(folder: string, name: string, script: string): string {
  writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o700 })
  return join(folder, name)
}

describe.runIf(hasSshServer)("over SSH", { tags: "full" }, () => {
  async function host() {
    const folder = home()
    const server = await gitOverSsh(folder)
    onTestFinished(() => server.close())
    return { folder, server }
  }

  test.for(["GIT_SSH_COMMAND", "core.sshCommand", "GIT_SSH"])(
    "the calls of a refresh share one connection, made with the user's %s",
    async (setting) => {
      const { folder, server } = await host()
      if (setting === "core.sshCommand")
        writeFileSync(join(folder, ".gitconfig"), `[core]\nsshCommand = ${server.command}\n`)
      const GIT_SSH = program(folder, "ssh", setting === "GIT_SSH" ? `${server.command} "$@"` : "")
      const env = { GIT_SSH, ...(setting === "GIT_SSH_COMMAND" && { [setting]: server.command }) }
      const { storage } = open(server.url, folder, env)

      expect(await storage.read()).toBeNull()
      const first = await storage.swap(null, randomBytes(8))
      expect(await storage.swap(first, randomBytes(8))).not.toBeNull()
      expect(server.connections).toBe(1)
    },
  )

  test("the objects of a process share one connection", async () => {
    const { server } = await host()
    const first = openHere(server.url, "first", server.command)
    await first.read()
    first.closing.abort()

    await openHere(server.url, "second", server.command).swap(null, randomBytes(8))

    expect(server.connections).toBe(1)
  })

  test("another command, URL or environment doesn't get that connection", async () => {
    const { folder, server } = await host()
    await openHere(server.url, "object", server.command).read()
    writeFileSync(`${server.key}.pub`, "")

    for (const storage of [
      openHere(server.url, "object", `${server.command} -o IdentitiesOnly=yes`),
      openHere(`${server.url}/`, "object", server.command),
      open(server.url, folder, { GIT_SSH_COMMAND: server.command }).storage,
    ])
      await expect(storage.read()).rejects.toMatchObject({ problem: "denied" })
  })

  test("a call that fails doesn't disturb another object's call that is connecting", async () => {
    const { folder, server } = await host()
    const [waits, goes] = [join(folder, "waits"), join(folder, "goes")]
    const script = `[ -e ${waits} ] && exit 255; : > ${waits}
      until [ -e ${goes} ]; do sleep 0.05; done; exec ${server.command} "$@"`
    const ssh = program(folder, "ssh", script)
    const slow = openHere(server.url, "slow", ssh).read()
    await expect.poll(() => existsSync(waits)).toBe(true)

    const failing = openHere(server.url, "failing", ssh).read()
    await failing.catch(() => {})
    writeFileSync(goes, "")

    expect(await slow).toBeNull()
    await expect(failing).rejects.toMatchObject({ problem: "unreachable" })
  })

  test("after a sleep, no object waits for the old connection", async () => {
    const { server } = await host()
    await openHere(server.url, "first", server.command).read()

    server.freeze()
    const clock = vi.spyOn(Date, "now").mockReturnValue(Date.now() + 3_600_000)
    onTestFinished(() => clock.mockRestore())

    expect(await openHere(server.url, "second", server.command).read()).toBeNull()
  })

  test("a process ends its connection when it exits", async () => {
    const { folder, server } = await host()
    const log = join(folder, "log")
    const sshCommand = program(folder, "ssh", `${server.command} "$@" 2>>${log}`)
    const module = new URL("../../../src/io/witness-storage/git.ts", import.meta.url)
    const source = `const { gitStorage } = await import("${module.href}")
      const [url, sshCommand] = process.argv.slice(1)
      await gitStorage(url, "object", () => new AbortController().signal, { sshCommand }).read()`

    const words = ["--input-type=module", "--eval", source, server.url, sshCommand]
    await once(spawn(process.execPath, words, { stdio: "inherit" }), "exit")

    expect(readFileSync(log, "utf8")).toContain("Exit request sent")
  })

  test("closing a storage with another environment ends its connection at once", async () => {
    const { folder, server } = await host()
    const log = join(folder, "log")
    const GIT_SSH = program(folder, "ssh", `${server.command} "$@" 2>>${log}`)
    const { closing, storage } = open(server.url, folder, { GIT_SSH })
    await storage.swap(null, randomBytes(8))

    closing.abort()

    expect(readFileSync(log, "utf8")).toContain("Exit request sent")
  })

  test("a dead connection blocks one call, even if the user's configuration shares it", async () => {
    const { folder, server } = await host()
    const shared = `ControlMaster auto\nControlPath ${folder}/shared\nControlPersist yes\n`
    appendFileSync(server.config, shared)
    const { limit, storage } = open(server.url, folder, { GIT_SSH_COMMAND: server.command })
    await storage.read()

    server.freeze()
    limit.ms = 300
    await expect(storage.read()).rejects.toMatchObject({ problem: "unreachable" })
    limit.ms = 10_000
    expect(await storage.read()).toBeNull()
  })

  test("a key that is denied is presented once for each call", async () => {
    const { folder, server } = await host()
    appendFileSync(server.config, `ControlMaster auto\nControlPath ${folder}/shared\n`)
    // OpenSSH 10.1 and newer warn of such a host.
    const hostConfig = join(folder, "host.config")
    writeFileSync(
      hostConfig,
      `KexAlgorithms curve25519-sha256\n${readFileSync(hostConfig, "utf8")}`,
    )
    writeFileSync(`${server.key}.pub`, "")
    const { storage } = open(server.url, folder, { GIT_SSH_COMMAND: server.command })
    await expect(storage.read()).rejects.toMatchObject({
      problem: "denied",
      detail: expect.stringMatching(/^SSH: [^*]+ Permission denied \(publickey\)\.$/),
    })
    expect(server.connections).toBe(1)
  })

  test("if the agent has too many keys, the fix names the option that helps", async () => {
    const { folder, server } = await host()
    const env = { SSH_AUTH_SOCK: join(folder, "agent"), GIT_SSH_COMMAND: server.command }
    const agent = spawn("ssh-agent", ["-D", "-a", env.SSH_AUTH_SOCK])
    onTestFinished(() => void agent.kill())
    await once(agent.stdout, "data")
    const keys = Array.from({ length: 6 }, (_, at) => join(folder, `other-${at}`))
    for (const key of keys) execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", key])
    execFileSync("ssh-add", keys, { env: { ...process.env, ...env }, stdio: "ignore" })
    const { storage } = open(server.url, folder, env)

    const { detail, problem } = await storage.read().catch((error) => error)

    for (const texts of [STORAGE_EN, STORAGE_ZH])
      expect(describeStorageProblem(problem, texts, detail)[1]).toContain("`IdentitiesOnly yes`")
    appendFileSync(server.config, "IdentitiesOnly yes\n")
    expect(await storage.read()).toBeNull()
  })

  test("the user's shared connection is used while it is open, if a new one is denied", async () => {
    const { folder, server } = await host()
    appendFileSync(server.config, `ControlPath ${folder}/shared\n`)
    const ssh = (options: string) =>
      once(
        spawn(`${server.command} ${options} localhost`, { shell: true, stdio: "ignore" }),
        "exit",
      )
    await ssh("-MNf")
    const authorized = readFileSync(`${server.key}.pub`)
    writeFileSync(`${server.key}.pub`, "")
    const { storage } = open(server.url, folder, { GIT_SSH_COMMAND: server.command })

    expect(await storage.read()).toBeNull()
    expect(await storage.swap(null, randomBytes(8))).not.toBeNull()
    // A host may lock an account after repeated failures.
    expect(server.connections).toBe(2)

    await ssh("-O exit")
    writeFileSync(`${server.key}.pub`, authorized)
    expect(await storage.read()).not.toBeNull()
  })

  test("a hook's refusal is reported in its words", async () => {
    const { folder, server } = await host()
    program(join(server.path, "hooks"), "pre-receive", "echo 'The quota is used up.'; exit 1")
    const { storage } = open(server.url, folder, { GIT_SSH_COMMAND: server.command })
    await expect(storage.swap(null, randomBytes(8))).rejects.toMatchObject({
      problem: "refused",
      detail: "The quota is used up. [remote rejected] (pre-receive hook declined)",
    })
  })
})

test.runIf(isPosix)("a call waits for the connection that another call is opening", async () => {
  const sockets = new SshSockets()
  onTestFinished(sockets.close)
  const [opener, { signal }] = [{ key: "host", program: "true", env: {} }, new AbortController()]
  const socketIn = (options: string): string => /ControlPath=(\S+)/.exec(options)?.[1] ?? ""

  const [, isShared] = await Promise.all([
    sockets.use(opener, signal, async (options) => {
      await new Promise(setImmediate)
      writeFileSync(socketIn(options), "")
    }),
    sockets.use(opener, signal, async (options) => existsSync(socketIn(options))),
  ])

  expect(isShared).toBe(true)
})

test("each copy of the module in a bundle finds the same connections", async () => {
  const path = "../../../src/io/witness-storage/ssh-sockets.ts?copy"
  const copy = ((await import(path)) as { SshSockets: typeof SshSockets }).SshSockets
  expect(copy).not.toBe(SshSockets)
  expect(copy.ofProcess()).toBe(SshSockets.ofProcess())
})

test.runIf(isPosix)("a retry doesn't use the connection of a call that has failed", async () => {
  const folder = home()
  const ssh = program(folder, "ssh", `printf '%s\\n' "$@" | grep ControlPath >&2; exit 1`)
  const { storage } = open("git@localhost:private.git", folder, { GIT_SSH_COMMAND: ssh })
  const printed = (): Promise<unknown> => storage.read().catch(({ detail }) => detail)
  const first = await printed()
  expect(first).toMatch(/^ControlPath=\S+$/)
  expect(await printed()).not.toBe(first)
})

test.runIf(isPosix)("a container's first process shares no SSH connection", async () => {
  const { pid } = process
  onTestFinished(() => void Object.defineProperty(process, "pid", { value: pid }))
  Object.defineProperty(process, "pid", { value: 1 })
  const folder = home()
  const ssh = program(folder, "ssh", `printf '%s\\n' "$@" | grep Control >&2; exit 1`)
  const read = open("git@localhost:private.git", folder, { GIT_SSH_COMMAND: ssh }).storage.read()
  await expect(read).rejects.toMatchObject({ detail: "ControlPath=none" })
})

test.runIf(isPosix)("an SSH command that names a ControlPath stays as it is", async () => {
  const folder = home()
  const ssh = program(folder, "ssh", `printf '%s\\n' "$@" | grep Control >&2; exit 1`)
  const GIT_SSH_COMMAND = `${ssh} -o ControlPath=own`
  const read = open("git@localhost:private.git", folder, { GIT_SSH_COMMAND }).storage.read()
  await expect(read).rejects.toMatchObject({ detail: "ControlPath=own" })
})

test.runIf(isPosix)("an SSH command that isn't OpenSSH gets no options of OpenSSH", async () => {
  const folder = home()
  const GIT_SSH = program(folder, "plink", `echo "$@" >&2; exit 1`)
  const read = open("git@localhost:private.git", folder, { GIT_SSH }).storage.read()
  await expect(read).rejects.toMatchObject({
    detail: "git@localhost git-upload-pack 'private.git'",
  })
})

describe.runIf(isPosix)("over HTTPS", () => {
  const TOKEN = "glpat-0123456789abcdef"
  const basic = (text: string): string => `Basic ${btoa(text)}`

  /** A host with an empty repository, which responds with `status` to the right `credentials`. */
  async function host(user: string, credentials: string, status = 200, body = "") {
    const [folder, certificate] = [home(), selfSigned()]
    const server = createServer(certificate, ({ headers }, response) => {
      const isKnown = headers.authorization === basic(credentials)
      const sent = { "content-type": "text/plain", "www-authenticate": "Basic" }
      response.writeHead(isKnown ? status : 401, sent).end(isKnown ? body : "")
    })
    await once(server.listen(0, "127.0.0.1"), "listening")
    onTestFinished(() => void server.close())
    const [authority, calls] = [join(folder, "authority.pem"), join(folder, "calls")]
    writeFileSync(authority, certificate.cert)
    const git = String(execFileSync("sh", ["-c", "command -v git"])).trim()
    // The trace has the arguments of git, and of every program that it starts.
    program(folder, "git", `GIT_TRACE=${calls} exec ${git} "$@"`)
    const url = `https://${user}@127.0.0.1:${(server.address() as AddressInfo).port}/private.git`
    const env = { GIT_SSL_CAINFO: authority, PATH: `${folder}:${process.env["PATH"]}` }
    return { calls, folder, ...open(url, folder, env) }
  }

  test("a token in the URL reaches the host, but no argument", async () => {
    const { calls, storage } = await host(TOKEN, `${TOKEN}:`)
    expect(await storage.read()).toBeNull()
    const trace = readFileSync(calls, "utf8")
    expect(trace).toContain("git-remote-https")
    for (const secret of [TOKEN, btoa(`${TOKEN}:`)]) expect(trace).not.toContain(secret)
  })

  test("a token in the URL reaches a host that wants it as the password", async () => {
    const { calls, storage } = await host(TOKEN, `oauth2:${TOKEN}`)
    expect(await storage.read()).toBeNull()
    expect(readFileSync(calls, "utf8")).not.toContain(btoa(`oauth2:${TOKEN}`))

    writeFileSync(calls, "")
    expect(await storage.read()).toBeNull()
    expect(readFileSync(calls, "utf8").match(/built-in: git fetch /g)).toHaveLength(1)
  })

  test("a token in the URL works where the settings forbid prompts", async () => {
    const { folder, storage } = await host(TOKEN, `${TOKEN}:`)
    writeFileSync(join(folder, ".gitconfig"), "[credential]\ninteractive = never\n")
    expect(await storage.read()).toBeNull()
  })

  test("a user name in the URL gets its password from the credential helper", async () => {
    const { folder, storage } = await host("ada", "ada:password")
    const helper = program(folder, "helper", "grep -q username=ada && echo password=password")
    writeFileSync(join(folder, ".gitconfig"), `[credential]\nhelper = ${helper}\n`)
    expect(await storage.read()).toBeNull()
  })

  test("a refusal has the host's words without the token", async () => {
    const { storage } = await host(TOKEN, `${TOKEN}:`, 403, `${TOKEN} lacks a scope.`)
    await expect(storage.read()).rejects.toMatchObject({
      problem: "denied",
      detail: expect.stringMatching(/^HTTPS: \*\*\* lacks a scope\. .* 403$/),
    })
  })

  test("a wrong token is denied", async () => {
    const { storage } = await host(TOKEN, "other:")
    await expect(storage.read()).rejects.toMatchObject({ problem: "denied" })
  })

  test("a password that is denied is asked for once", async () => {
    const { folder, storage } = await host("ada", "ada:other")
    const asked = join(folder, "asked")
    const helper = program(folder, "helper", `echo $1 >> ${asked}; echo password=password`)
    writeFileSync(join(folder, ".gitconfig"), `[credential]\nhelper = ${helper}\n`)
    await expect(storage.read()).rejects.toMatchObject({ problem: "denied" })
    expect(readFileSync(asked, "utf8").match(/get/g)).toHaveLength(1)
  })

  test("HTTP 429 may be retried", async () => {
    const { storage } = await host(TOKEN, `${TOKEN}:`, 429)
    await expect(storage.read()).rejects.toBeInstanceOf(RateLimitError)
  })
})
