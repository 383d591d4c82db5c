import { execFileSync, spawnSync } from "node:child_process"
import { randomBytes } from "node:crypto"
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { describe, expect, onTestFinished, test, vi } from "vitest"

import { tryOrNull } from "../../../src/core/base/errors.ts"
import { OBJECT_BYTES_MAX, SshRefusal } from "../../../src/core/ports/witness-storage.ts"
import {
  describeStorageProblem,
  STORAGE_EN,
  STORAGE_ZH,
} from "../../../src/core/status/storage-texts.ts"
import { isWitnessUrl } from "../../../src/io/wire/options/witness-url.ts"
import { verifyCompareAndSwap, verifyWritable } from "../../../src/io/witness-storage/check-swap.ts"
import { gitError } from "../../../src/io/witness-storage/git-error.ts"
import { gitStorage } from "../../../src/io/witness-storage/git.ts"
import { runGit } from "../../../src/io/witness-storage/run-git.ts"
import { inScratchRepository } from "../../../src/io/witness-storage/scratch-repository.ts"
import { SshConnection } from "../../../src/io/witness-storage/ssh-connection.ts"
import { SshSockets } from "../../../src/io/witness-storage/ssh-sockets.ts"
import { isPosix } from "../../helpers/portable.ts"
import { removeFolder } from "../../helpers/folders.ts"

const POST_QUANTUM_WARNING = `** WARNING: connection is not using a post-quantum key exchange algorithm.
** This session may be vulnerable to 'store now, decrypt later' attacks.
** The server may need to be upgraded. See https://openssh.com/pq.html`

const never = (): AbortSignal => new AbortController().signal

const failureAfter = (stderr: string) =>
  gitError({ isOk: false, stderr, stdout: Buffer.alloc(0) }, [])

function directory(): string {
  const path = mkdtempSync(join(tmpdir(), "quorate-storage-"))
  onTestFinished(() => {
    vi.unstubAllEnvs()
    return removeFolder(path)
  })
  return path
}

describe.runIf(spawnSync("git", ["version"]).status === 0)("git", () => {
  function repository(): string {
    const path = directory()
    execFileSync("git", ["init", "--quiet", "--bare", path])
    return path
  }

  /** Replaces `ssh` by a script, so that no connection is made. */
  function stubSsh(script: string): void {
    const path = join(directory(), "ssh")
    writeFileSync(path, `#!/bin/sh\n${script}\n`, { mode: 0o700 })
    vi.stubEnv("GIT_SSH_COMMAND", path)
  }

  test("one of several writers wins, and no history grows", async () => {
    const path = repository()
    const storage = gitStorage(path, "object", never)
    expect(await storage.read()).toBeNull()
    const first = await storage.swap(null, randomBytes(100))
    const contents = [0, 1, 2].map(() => randomBytes(100))
    const writes = contents.map((bytes) => storage.swap(first, bytes).catch(() => null))
    const revisions = await Promise.all(writes)

    const winners = revisions.flatMap((revision, at) =>
      revision ? [{ revision, bytes: contents[at] }] : [],
    )
    expect(winners).toEqual([await storage.read()])
    const log = execFileSync("git", ["-C", path, "log", "--all", "--format=%an %D"])
    expect(String(log).trim().split("\n")).toHaveLength(1)
  })

  test("it passes the check, also inside the hook of another repository", async () => {
    const path = repository()
    vi.stubEnv("GIT_DIR", directory())
    vi.stubEnv("GIT_OBJECT_DIRECTORY", join(path, "absent"))
    await expect(verifyCompareAndSwap(gitStorage(path, "probe", never))).resolves.toBeUndefined()
  })

  test("a deleted object isn't created by a write with its old revision", async () => {
    const path = repository()
    const storage = gitStorage(path, "object", never)
    const revision = await storage.swap(null, randomBytes(1))
    execFileSync("git", ["-C", path, "update-ref", "-d", "refs/quorate/object"])
    expect(await storage.swap(revision, randomBytes(1))).toBeNull()
  })

  test.for([
    ["no file", (git) => git("", "mktree")],
    ["a folder", (git) => git(`040000 tree ${git("", "mktree")}\twitness`, "mktree")],
    [
      "a huge file",
      (git) => {
        const blob = git("x".repeat(3 * OBJECT_BYTES_MAX), "hash-object", "-w", "--stdin")
        return git(`100644 blob ${blob}\twitness`, "mktree")
      },
    ],
  ] satisfies [string, (git: (...words: [string, ...string[]]) => string) => string][])(
    "a foreign commit with %s can be replaced",
    async ([, treeOf]) => {
      const path = repository()
      const git = (input: string, ...args: string[]): string =>
        String(execFileSync("git", ["-C", path, ...args], { input })).trim()
      const author = ["-c", "user.name=a", "-c", "user.email=a@invalid"]
      const revision = git("其他\n\n1 blob 1\n", ...author, "commit-tree", treeOf(git))
      git("", "update-ref", "refs/quorate/object", revision)

      const storage = gitStorage(path, "object", never)
      expect(await storage.read()).toEqual({ revision, bytes: Buffer.alloc(0) })
      expect(await storage.swap(revision, randomBytes(1))).not.toBeNull()
    },
  )

  test.runIf(isPosix).for([
    ["Host key verification failed.", "unknown_host"],
    ["git@localhost: Permission denied (publickey).", "denied"],
    ["ERROR: Repository not found.", "not_found"],
    ["ssh: connect to host localhost port 22: No route to host", "unreachable"],
    ["Connection closed by 127.0.0.1 port 22", "unreachable"],
    ["ERROR: Your SSH key has expired.", "denied"],
    ["ERROR: The project you were looking for could not be found.", "not_found"],
    ["error: Cannot find repository: ada/privat", "not_found"],
    ["ERROR: This repository is archived.", "refused"],
    ["Gitea: Deploy Key: 1:laptop is not authorized to write to ada/private.", "denied"],
    ["ERROR: This deploy key does not have write access to this project.", "denied"],
    ["ERROR: The repository is temporarily read-only. Please try again later.", "unavailable"],
    ["xcrun: error: invalid active developer path (/Library/Developer)", "no_git"],
    ["ssh: error while loading shared libraries: libcrypto.so.3", "git_failed"],
    ["Bad owner or permissions on .ssh/config", "git_failed"],
    ["sh: 1: proxy: Permission denied", "git_failed"],
  ])("%s is %s, and never a missing object", async ([message, problem]) => {
    stubSsh(`echo '${message}' >&2; exit 255`)
    const read = gitStorage("git@localhost:private.git", "object", never).read()
    const protocol = problem === "denied" || problem === "not_found" ? "SSH: " : ""
    await expect(read).rejects.toMatchObject({ message: `${protocol}${message}`, problem })
  })

  /** Returns the English and the Chinese fix for a read at which ssh prints these lines. */
  async function fixesAfter(url: string, ...lines: readonly string[]): Promise<readonly string[]> {
    stubSsh(`cat >&2 <<'END'\n${lines.join("\r\n")}\nEND\nexit 255`)
    const read = gitStorage(url, "object", never).read()
    const { detail, problem } = await read.catch((error) => error)
    return [STORAGE_EN, STORAGE_ZH].map(
      (texts) => describeStorageProblem(problem, texts, detail)[1],
    )
  }

  const REFUSED = "ssh: connect to host localhost port 22: Connection refused"
  const DENIED = "git@localhost: Permission denied (publickey)."
  const OPEN_KEY = [
    "Permissions 0644 for '/keys/id' are too open.",
    "This private key will be ignored.",
    'Load key "/keys/id": bad permissions',
  ]

  test.runIf(isPosix).for([
    ["git@localhost:2222/me/private.git", REFUSED],
    ["git@localhost:2222:me/private.git", DENIED],
    ["localhost:2222/private.git", "Host key verification failed."],
    ["git@localhost:2222/private.git", "ERROR: Repository not found."],
    [
      "git@localhost:2222/private.git",
      "ssh: connect to host localhost port 22: Operation timed out",
    ],
  ] as const)("the fix at %s begins with ssh://, and then is as usual: %s", async ([url, said]) => {
    const usual = await fixesAfter("git@localhost:me/private.git", said)

    expect(await fixesAfter(url, said)).toEqual([
      `use the form ssh://USER@HOST:2222/PATH if 2222 is the port. Otherwise, ${usual[0]}`,
      `请使用 ssh://USER@HOST:2222/PATH 的形式（如果 2222 是端口）。否则，${usual[1]}`,
    ])
  })

  test
    .runIf(isPosix)
    .for([
      "ssh://git@localhost:2222/private.git",
      "git@localhost:2222.git",
      "git@localhost:65536/private.git",
      "git@localhost:me/2222/private.git",
    ])("%s has no port in its path", async (url) => {
    expect((await fixesAfter(url, REFUSED)).join()).not.toContain("ssh://")
  })

  test
    .runIf(isPosix)
    .for([
      [[DENIED]],
      [[...Array<string>(4).fill("Permission denied, please try again."), DENIED]],
    ] as const)("a key that ssh ignores gets chmod, not write access (%#)", async ([after]) => {
    const fixes = await fixesAfter("git@localhost:private.git", ...OPEN_KEY, ...after)

    for (const fix of fixes) expect(fix).toContain("chmod 600")
    expect(fixes[0]).not.toContain("write access")
  })

  test.for([
    [
      "ERROR: The `acme' organization has enabled or enforced SAML SSO. To access",
      "this repository, you must use the HTTPS remote with a personal access token",
      "or SSH with an SSH key and passphrase",
      "that has been authorized for this organization. Visit",
      "https://docs.example.com/saml-single-sign-on/ for more information.",
    ],
    [
      "remote: The 'acme' organization has enabled or enforced SAML SSO.",
      "remote: To access this repository, visit https://example.com/sso?request=1 and try again.",
      "fatal: unable to access 'https://example.com/acme/private/': The requested URL returned error: 403",
    ],
    ["remote: ERROR: Cannot find valid SSO session. Please login via your group's SSO"],
  ])("a demand for single sign-on is a denial with its own fix (%#)", (lines) => {
    const { detail, problem } = failureAfter(lines.join("\n"))

    expect(problem).toBe("denied")
    for (const texts of [STORAGE_EN, STORAGE_ZH])
      expect(describeStorageProblem(problem, texts, detail)[1]).toContain("SSO")
  })

  test.for([
    ["SEC_E_UNTRUSTED_ROOT (0x80090325) - 证书链是由不受信任的颁发机构颁发的。", "git_failed"],
    ["SNI or certificate check failed: SEC_E_WRONG_PRINCIPAL (0x80090322)", "git_failed"],
    ["next InitializeSecurityContext failed: SEC_E_CERT_EXPIRED (0x80090328)", "git_failed"],
    ["next InitializeSecurityContext failed: CRYPT_E_REVOKED (0x80092010)", "git_failed"],
    ["next InitializeSecurityContext failed: Unknown error (0x80092012)", "git_failed"],
    ["failed to receive handshake, SSL/TLS connection failed", "unreachable"],
  ])("Schannel's %j is the problem %s", ([said, problem]) => {
    const stderr = `fatal: unable to access 'https://example.com/private.git/': schannel: ${said}`
    expect(failureAfter(stderr).problem).toBe(problem)
  })

  test("Gitea's frame around its message isn't quoted", () => {
    const said = "error: Cannot find repository: ada/privat"
    expect(failureAfter(`error:\n${said}\nerror:\n`).detail).toBe(said)
  })

  test.runIf(isPosix)("an ignored key isn't blamed if the host has accepted another", async () => {
    const said = "ERROR: The key you are authenticating with has been marked as read only."
    const [fix] = await fixesAfter("git@localhost:private.git", ...OPEN_KEY, said)

    expect(fix).toContain("write access")
  })

  test.runIf(isPosix).for([
    ["git@localhost:private.git", REFUSED],
    ["git@localhost:2222/private.git", REFUSED],
    [
      "git@localhost:private.git",
      "banner exchange: Connection to UNKNOWN port -1: Connection refused",
    ],
  ] as const)(
    "a refused SSH connection has its own error, whose fix names limits: %s, %s",
    async ([url, said]) => {
      stubSsh(`echo '${said}' >&2; exit 255`)
      const read = gitStorage(url, "object", never).read()

      await expect(read).rejects.toBeInstanceOf(SshRefusal)
      const { detail, problem } = await read.catch((error) => error)
      expect(problem).toBe("unreachable")
      for (const texts of [STORAGE_EN, STORAGE_ZH])
        expect(describeStorageProblem(problem, texts, detail)[1]).toContain("ufw limit ssh")
    },
  )

  test.runIf(isPosix)("a URL that git rewrites counts with the protocol that is used", async () => {
    stubSsh("echo 'Permission denied (publickey).' >&2; exit 255")
    vi.stubEnv("GIT_CONFIG_PARAMETERS", "'url.git@localhost:.insteadOf=https://localhost/'")
    const read = gitStorage("https://localhost/private.git", "object", never).read()
    await expect(read).rejects.toThrow(/^SSH: /)
  })

  /** Returns a function that lists the commands with which git was started since its last call. */
  function watchGit(): () => readonly string[] {
    const folder = directory()
    const [log, git] = [join(folder, "log"), execFileSync("sh", ["-c", "command -v git"])]
    const script = `#!/bin/sh\necho "$@" >> ${log}\nexec ${String(git).trim()} "$@"\n`
    writeFileSync(join(folder, "git"), script, { mode: 0o700 })
    vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`)
    return () => {
      const lines = readFileSync(log, "utf8")
      rmSync(log)
      return lines.replaceAll(/-c \S+ /g, "").match(/^\S+/gm) ?? []
    }
  }

  /** Returns an `ssh` that runs git's remote command here, unless it would be allowed to prompt. */
  function localSsh(): string {
    const path = join(directory(), "ssh")
    const script = `case "$*" in *BatchMode=yes*) for last; do :; done; exec sh -c "$last";; esac`
    writeFileSync(path, `#!/bin/sh\n${script}\n`, { mode: 0o700 })
    return path
  }

  test.runIf(isPosix).for(["without SSH", "with a given SSH command"])(
    "a call %s starts git twice",
    async (way) => {
      const url = `${way === "without SSH" ? "" : "git@localhost:"}${repository()}`
      const storage = gitStorage(url, "object", never, { sshCommand: localSsh() })
      const started = watchGit()

      const revision = await storage.swap(null, Buffer.from("one\n"))
      expect(started()).toEqual(["fast-import", "push"])
      expect(await storage.read()).toEqual({ revision, bytes: Buffer.from("one\n") })
      expect(started()).toEqual(["fetch", "cat-file"])
    },
  )

  test.runIf(isPosix).for(["insteadOf", "pushInsteadOf"])(
    "a URL that %s rewrites to SSH gets the user's core.sshCommand",
    async (rule) => {
      const path = repository()
      vi.stubEnv("GIT_SSH_COMMAND", undefined)
      const rewrite = `'url.git@localhost:.${rule}=https://localhost'`
      vi.stubEnv("GIT_CONFIG_PARAMETERS", `${rewrite} 'core.sshCommand=${localSsh()}'`)
      const storage = gitStorage(`https://localhost${path}`, "object", never)
      const revision = await storage.swap(null, randomBytes(1))
      const started = watchGit()

      expect(await storage.swap(revision, randomBytes(1))).not.toBeNull()
      expect(started()).toEqual(["config", "fast-import", "push"])
    },
  )

  test.runIf(isPosix)("the user's file system monitor isn't started", async () => {
    const [path, monitor] = [repository(), join(directory(), "monitor")]
    writeFileSync(monitor, '#!/bin/sh\n: > "$0.ran"\n', { mode: 0o700 })
    vi.stubEnv("GIT_CONFIG_PARAMETERS", `'core.fsmonitor=${monitor}'`)
    await verifyCompareAndSwap(gitStorage(path, "probe", never))
    expect(existsSync(`${monitor}.ran`)).toBe(false)
  })

  test("the user's push options aren't sent", async () => {
    vi.stubEnv("GIT_CONFIG_PARAMETERS", "'push.pushOption=ci.skip'")
    expect(
      await gitStorage(repository(), "object", never).swap(null, randomBytes(1)),
    ).not.toBeNull()
  })

  test.runIf(isPosix)("a call that hangs ends at its deadline", async () => {
    stubSsh("exec sleep 60")
    const storage = gitStorage("git@localhost:private.git", "object", () =>
      AbortSignal.timeout(200),
    )
    await expect(storage.read()).rejects.toMatchObject({
      problem: "unreachable",
      detail: expect.stringMatching(/SSH agent .* approval.* blocks SSH/),
    })
  })

  describe.runIf(isPosix)("on Windows, a timeout", () => {
    /** Ends a git that hangs. Returns its ID, and what a `taskkill` that fails was told. */
    async function endGit(how: "runs" | "has exited" | "spares children") {
      const folder = directory()
      const [log, pidFile] = [join(folder, "log"), join(folder, "pid")]
      // This child keeps git's pipes open, until the test's folder is removed.
      const child = `(while [ -e ${pidFile} ]; do sleep 0.05; done) &`
      const last = how === "has exited" ? "" : "wait"
      const scripts = {
        git: `echo $$ > ${pidFile}.new; mv ${pidFile}.new ${pidFile}; ${child} ${last}`,
        "Windows\\System32\\taskkill.exe": `echo "$@" > ${log}; exit 1`,
      }
      for (const [name, script] of Object.entries(scripts))
        writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o700 })
      vi.stubEnv("SystemRoot", join(folder, "Windows"))
      vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`)
      const platform = vi.spyOn(process, "platform", "get").mockReturnValue("win32")
      onTestFinished(() => platform.mockRestore())
      const ended = new AbortController()
      const sparesChildren = how === "spares children"
      const run = runGit(folder, [], { signal: ended.signal, sparesChildren })
      await expect.poll(() => existsSync(pidFile)).toBe(true)
      const pid = Number(readFileSync(pidFile, "utf8"))
      const exited = () => expect.poll(() => tryOrNull(() => process.kill(pid, 0))).toBeNull()
      if (how === "has exited") await exited()

      ended.abort()

      await expect(run).rejects.toMatchObject({ problem: "unreachable" })
      await exited()
      return { pid, told: tryOrNull(() => readFileSync(log, "utf8")) }
    }

    test("asks taskkill to end git's children, and ends git even if that fails", async () => {
      const { pid, told } = await endGit("runs")
      expect(told).toBe(`/pid ${pid} /t /f\n`)
    })

    test.for(["has exited", "spares children"] as const)(
      "starts no taskkill for a git that %s",
      async (how) => expect((await endGit(how)).told).toBeNull(),
    )
  })

  test.runIf(isPosix)("a call that hangs quotes what ssh was waiting for", async () => {
    const [ended, mark] = [new AbortController(), join(directory(), "printed")]
    stubSsh(
      `printf '%s\\n' "Confirm user presence" "${POST_QUANTUM_WARNING}" >&2; : > ${mark}; exec sleep 60`,
    )
    const read = gitStorage("git@localhost:private.git", "object", () => ended.signal).read()
    await expect.poll(() => existsSync(mark)).toBe(true)
    // The pipe is read between these two turns of the event loop at the latest.
    await new Promise((done) => setImmediate(() => setImmediate(done)))

    ended.abort()

    await expect(read).rejects.toThrow("git didn't finish in time: Confirm user presence")
  })

  test
    .runIf(isPosix)
    .for([
      "ssh: connect to host localhost port 22: Connection timed out",
      "Connection timed out during banner exchange",
    ])("after %j the port may be blocked", async (said) => {
    stubSsh(`echo "${said}" >&2; exit 255`)
    const read = gitStorage("git@localhost:private.git", "object", never).read()
    await expect(read).rejects.toThrow(/timed out.* blocks SSH/)
  })

  test.for([
    ["linux", "ssh", ["ConnectTimeout=15"]],
    ["linux", "ssh -o ConnectTimeout=3", ["ConnectTimeout=3"]],
    ["darwin", "ssh", []],
  ] as const)(
    "on %s, the command %j runs with the timeouts %j",
    async ([platform, given, limits]) => {
      const spy = vi.spyOn(process, "platform", "get").mockReturnValue(platform)
      const env = await new SshConnection("", new SshSockets())
        .use({}, given, never(), async (one) => one)
        .finally(() => spy.mockRestore())
      expect(env["GIT_SSH_COMMAND"]?.match(/ConnectTimeout=\d+/g) ?? []).toEqual(limits)
    },
  )

  test("an abandoned temporary repository is removed, but not one that is in use", async () => {
    const [path, temporary] = [repository(), directory()]
    for (const name of ["TMPDIR", "TEMP"]) vi.stubEnv(name, temporary)
    const unrelated = join(temporary, "quorate-witness-backup")
    mkdirSync(unrelated)
    const read = () => gitStorage(path, "object", never).read()

    await inScratchRepository(async (scratch) => {
      await read()
      expect(existsSync(scratch)).toBe(true)

      const yesterday = new Date(Date.now() - 86_400_000)
      for (const old of [scratch, unrelated]) utimesSync(old, yesterday, yesterday)
      expect(await Promise.all([read(), read()])).toEqual([null, null])
      expect(readdirSync(temporary).filter((name) => name.startsWith("quorate"))).toEqual([
        "quorate-witness-backup",
      ])
    })
  })

  test("a removed temporary repository isn't reported as a missing git", async () => {
    const run = runGit(join(directory(), "removed"), ["version"], { signal: never() })
    await expect(run).rejects.toMatchObject({ problem: "git_failed" })
  })

  // A signal can reach git after it has created the ref's lock, and before it knows of that file.
  test.runIf(isPosix)(
    "a call that is ended doesn't interrupt the update of a ref",
    async ({ skip }) => {
      const [path, ended] = [repository(), new AbortController()]
      const held = join(path, "held")
      const hook = `#!/bin/sh\n[ "$1" = prepared ] && : > held\nwhile [ -e held ]; do sleep 0.05; done\n`
      writeFileSync(join(path, "hooks/reference-transaction"), hook, { mode: 0o700 })
      const version = String(execFileSync("git", ["version"]))
      skip(/ 2\.2[0-7]\./.test(version), "needs the hook reference-transaction of git 2.28")
      const swap = gitStorage(path, "object", () => ended.signal).swap(null, Buffer.from("one"))
      await expect.poll(() => existsSync(held)).toBe(true)

      ended.abort()
      await expect(swap).rejects.toMatchObject({ problem: "unreachable" })
      rmSync(held)

      await expect.poll(() => readdirSync(join(path, "refs/quorate"))).toEqual(["object"])
    },
  )

  test("a lock file that a crash has left in the repository is named", async () => {
    const path = repository()
    const storage = gitStorage(path, "0".repeat(64), never)
    const revision = await storage.swap(null, Buffer.from("one"))
    writeFileSync(join(path, "refs/quorate", `${"0".repeat(64)}.lock`), "")

    await expect(storage.swap(revision, Buffer.from("two"))).rejects.toMatchObject({
      problem: "unavailable",
      detail: expect.stringMatching(/delete .*refs\/quorate\/0{64}\.lock/),
    })
  })

  test("the check of an object in use keeps its bytes, and finds such a lock", async () => {
    const path = repository()
    const storage = gitStorage(path, "object", never)
    await storage.swap(null, Buffer.from("one"))

    await verifyWritable(storage)
    expect(String((await storage.read())?.bytes)).toBe("one")
    await verifyWritable(storage)

    writeFileSync(join(path, "refs/quorate/object.lock"), "")
    await expect(verifyWritable(storage)).rejects.toMatchObject({ problem: "unavailable" })
  })

  test.for([
    ["fatal: write error: No space left on device", "disk_full"],
    ["remote: fatal: write error: No space left on device", "refused"],
  ] as const)("%j is the problem %s", ([stderr, problem]) => {
    expect(failureAfter(stderr).problem).toBe(problem)
  })

  test("a failure of this machine isn't blamed on the storage", async () => {
    const [path, home] = [repository(), directory()]
    const settings = join(home, ".gitconfig")
    const read = () => gitStorage(path, "object", never).read()
    writeFileSync(settings, "[broken")
    vi.stubEnv("HOME", home)
    await expect(read()).rejects.toMatchObject({
      problem: "git_failed",
      detail: expect.stringContaining("bad config"),
    })
    for (const name of ["TMPDIR", "TEMP"]) vi.stubEnv(name, settings)
    await expect(read()).rejects.toMatchObject({ problem: "failed_here" })
  })

  test.runIf(isPosix)("ssh gets no libraries of an AppImage, and may not prompt", async () => {
    const ssh = join(directory(), "ssh.exe")
    writeFileSync(ssh, '#!/bin/sh\necho "$LD_LIBRARY_PATH $*" >&2; exit 1', { mode: 0o700 })
    const LD_LIBRARY_PATH = "/mnt/app/usr/lib:/mnt/app2:/mnt/app:"
    const env = { ...process.env, APPDIR: "/mnt/app/", LD_LIBRARY_PATH, GIT_SSH_COMMAND: ssh }
    const read = gitStorage("git@localhost:private.git", "object", never, { env }).read()
    await expect(read).rejects.toThrow(/^\/mnt\/app2 .*-o BatchMode=yes /)
  })

  // With quadratic time, this would exceed the test's timeout.
  test.for(["repository ", "project "])("two megabytes of %j are read at once", (word) => {
    const stderr = word.repeat(2_000_000 / word.length)
    expect(failureAfter(stderr).problem).toBe("git_failed")
  })

  test("without git, the error says so", async () => {
    vi.stubEnv("PATH", directory())
    const read = gitStorage(directory(), "object", never).read()
    await expect(read).rejects.toMatchObject({ problem: "no_git" })
  })
})

test.for([
  ["git@example.com:me/private.git", true],
  ["ssh://git@example.com:2222/me/private.git", true],
  ["https://example.com/me/private.git", true],
  ["file:///srv/private.git", true],
  ["s3://bucket/key?region=eu-central-1&endpoint=https://s3.example.com", true],
  ["private.git", false],
  ["--upload-pack=id", false],
  ["ext::sh -c id", false],
  ["ssh://-oProxyCommand=id/x", false],
  ["http://example.com/private.git", false],
  ["https://me:secret@example.com/private.git", false],
  ["me:secret@example.com:private.git", false],
  ["s3://bucket/key?endpoint=http://s3.example.com", false],
  ["s3://bucket/key?secret=1", false],
] as const)("%s is a URL of a storage witness: %s", ([url, isValid]) => {
  expect(isWitnessUrl(url)).toBe(isValid)
})
