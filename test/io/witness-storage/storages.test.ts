import { execFileSync } from "node:child_process"
import { createHash, randomBytes } from "node:crypto"
import { once } from "node:events"
import { existsSync, mkdirSync, mkdtempSync, readdirSync, utimesSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { buffer } from "node:stream/consumers"

import { describe, expect, onTestFinished, test, vi } from "vitest"

import { isWitnessUrl } from "../../../src/io/wire/options/witness-url.ts"
import { verifyCompareAndSwap } from "../../../src/io/witness-storage/check-swap.ts"
import { gitStorage } from "../../../src/io/witness-storage/git.ts"
import { runGit } from "../../../src/io/witness-storage/run-git.ts"
import { s3Storage } from "../../../src/io/witness-storage/s3.ts"
import { inScratchRepository } from "../../../src/io/witness-storage/scratch-repository.ts"
import { isPosix } from "../../helpers/portable.ts"
import { removeFolder } from "../../helpers/folders.ts"

const never = (): AbortSignal => new AbortController().signal

function directory(): string {
  const path = mkdtempSync(join(tmpdir(), "quorate-storage-"))
  onTestFinished(() => {
    vi.unstubAllEnvs()
    return removeFolder(path)
  })
  return path
}

describe("git", () => {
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

  test.runIf(isPosix).for([
    ["Host key verification failed.", "unknown_host"],
    ["git@localhost: Permission denied (publickey).", "denied"],
    ["ERROR: Repository not found.", "not_found"],
    ["ssh: connect to host localhost port 22: Connection refused", "unreachable"],
  ])("%s is %s, and never a missing object", async ([message, problem]) => {
    stubSsh(`echo '${message}' >&2; exit 255`)
    const read = gitStorage("git@localhost:private.git", "object", never).read()
    await expect(read).rejects.toMatchObject({ message, problem })
  })

  test.runIf(isPosix)("a call that hangs ends at its deadline", async () => {
    stubSsh("exec sleep 60")
    const storage = gitStorage("git@localhost:private.git", "object", () =>
      AbortSignal.timeout(200),
    )
    await expect(storage.read()).rejects.toMatchObject({ problem: "unreachable" })
  })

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
    const run = runGit(join(directory(), "removed"), ["version"], never())
    await expect(run).rejects.toMatchObject({ problem: "unreachable" })
  })

  test("without git, the error says so", async () => {
    vi.stubEnv("PATH", directory())
    const read = gitStorage(directory(), "object", never).read()
    await expect(read).rejects.toMatchObject({ problem: "no_git" })
  })
})

describe("S3", () => {
  /**
   * A bucket with one object. `ignored` names the conditions that it doesn't check, and `methods`
   * gets the method of each request. A DELETE needs no credentials.
   */
  async function bucket(ignored: readonly string[] = [], methods: unknown[] = []): Promise<string> {
    let object: { readonly body: Buffer; readonly etag: string } | null = null
    const server = createServer((request, response) => {
      methods.push(request.method)
      if (request.method === "DELETE") object = null
      void buffer(request).then((body) => {
        const fail = (status: number, code: string): unknown =>
          response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`)
        const condition = (name: string): unknown =>
          ignored.includes(name) ? undefined : request.headers[name]
        if (!request.headers.authorization?.includes("Credential=key/"))
          return fail(403, "AccessDenied")
        if (!request.url?.startsWith("/bucket/")) return fail(404, "NoSuchBucket")
        if (request.method === "PUT") {
          const [match, noneMatch] = [condition("if-match"), condition("if-none-match")]
          if ((match && match !== object?.etag) || (noneMatch && object))
            return fail(412, "PreconditionFailed")
          object = { body, etag: `"${createHash("md5").update(body).digest("hex")}"` }
        }
        if (object === null) return fail(404, "NoSuchKey")
        return response.writeHead(200, { etag: object.etag }).end(object.body)
      })
    }).listen(0, "127.0.0.1")
    await once(server, "listening")
    vi.stubEnv("AWS_ACCESS_KEY_ID", "key")
    vi.stubEnv("AWS_SECRET_ACCESS_KEY", "secret")
    onTestFinished(() => {
      vi.unstubAllEnvs()
      server.close()
    })
    return `s3://bucket/key?endpoint=http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  test("a bucket with conditional writes passes the check", async () => {
    await expect(
      verifyCompareAndSwap(s3Storage(await bucket(), "probe", never)),
    ).resolves.toBeUndefined()
  })

  test.for(["if-match", "if-none-match"])("a bucket that ignores %s is rejected", async (name) => {
    const check = verifyCompareAndSwap(s3Storage(await bucket([name]), "probe", never))
    await expect(check).rejects.toMatchObject({ problem: "no_swap" })
  })

  test("a deleted object isn't created by a write with its old revision", async () => {
    const storage = s3Storage(await bucket(["if-match"]), "object", never)
    expect(await storage.swap('"old"', randomBytes(1))).toBeNull()
  })

  /** Stops the clock, and returns a storage whose object exists. */
  async function written(ignored: readonly string[], methods: unknown[] = []) {
    vi.useFakeTimers({ toFake: ["Date"] })
    onTestFinished(() => void vi.useRealTimers())
    const url = await bucket(ignored, methods)
    const storage = s3Storage(url, "object", never)
    const remove = (): Promise<unknown> =>
      fetch(new URL(url).searchParams.get("endpoint") ?? "", { method: "DELETE" })
    return { remove, storage, revision: await storage.swap(null, randomBytes(8)) }
  }

  test("the two writes of a refresh need one read", async () => {
    const methods: unknown[] = []
    const { revision, storage } = await written([], methods)
    vi.setSystemTime(Date.now() + 3_600_000)
    await storage.swap(await storage.swap(revision, randomBytes(8)), randomBytes(8))
    const found = await storage.read()
    await storage.swap(await storage.swap(found?.revision ?? "", randomBytes(8)), randomBytes(8))
    expect(methods.slice(1).join(" ")).toBe("GET PUT PUT GET PUT PUT")
  })

  test.for([3_000, -3_000])(
    "an object that was deleted isn't written again when the clock has moved by %i ms",
    async (ms) => {
      const { remove, revision, storage } = await written(["if-match"])
      await remove()
      vi.setSystemTime(Date.now() + ms)
      expect(await storage.swap(revision, randomBytes(8))).toBeNull()
    },
  )

  test("an object that was found missing isn't written again", async () => {
    const { remove, revision, storage } = await written(["if-match"])
    await remove()
    expect(await storage.read()).toBeNull()
    expect(await storage.swap(revision, randomBytes(8))).toBeNull()
  })

  test("a missing bucket or permission isn't a missing object", async () => {
    const url = await bucket()
    const other = s3Storage(url.replace("bucket", "other"), "object", never)
    await expect(other.read()).rejects.toMatchObject({ problem: "not_found" })
    vi.stubEnv("AWS_ACCESS_KEY_ID", "wrong")
    await expect(s3Storage(url, "object", never).read()).rejects.toMatchObject({
      problem: "denied",
    })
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
