/**
 * An object in a git repository: a ref outside `refs/heads/`, whose commit has one file and no
 * parent. So no history grows, and clones don't get it. `--force-with-lease` is the
 * compare-and-swap, which the server repeats while it has locked the ref.
 */

import {
  StorageError,
  type StorageProblem,
  type WitnessStorage,
} from "../../core/ports/witness-storage.ts"
import { type GitResult, runGit } from "./run-git.ts"
import { inScratchRepository, removeAbandonedRepositories } from "./scratch-repository.ts"

const FILE = "witness"
const LOCAL_REF = "refs/witness"
const CONFLICT = /stale info|but expected|incorrect old value|reference already exists/
const PROBLEMS: readonly (readonly [RegExp, StorageProblem])[] = [
  [/Host key verification failed/, "unknown_host"],
  [
    /does not appear to be a git repository|repository .*(?:not found|does not exist)/i,
    "not_found",
  ],
  [
    /denied|declined|Authentication failed|could not read (?:Username|Password)|error: 40[13]|read.only/i,
    "denied",
  ],
]

/** @param deadline returns the signal that ends a call. */
export function gitStorage(url: string, name: string, deadline: () => AbortSignal): WitnessStorage {
  const ref = `refs/quorate/${name}`
  let cleanUp: Promise<void> | undefined
  async function withGit<T>(work: (git: Git) => Promise<T>): Promise<T> {
    await (cleanUp ??= removeAbandonedRepositories())
    const signal = deadline()
    return inScratchRepository((path) => work((args, input) => runGit(path, args, signal, input)))
  }
  return {
    read: () =>
      withGit(async (git) => {
        const options = ["-c", "gc.auto=0", "-c", "maintenance.auto=false"]
        const flags = ["--quiet", "--no-tags", "--no-recurse-submodules"]
        const fetched = await git([...options, "fetch", ...flags, "--", url, `${ref}:${LOCAL_REF}`])
        if (!fetched.isOk && fetched.stderr.includes(`couldn't find remote ref ${ref}`)) return null
        outputOf(fetched)
        const revision = String(outputOf(await git(["rev-parse", LOCAL_REF]))).trim()
        return { revision, bytes: outputOf(await git(["cat-file", "blob", `${revision}:${FILE}`])) }
      }),
    swap: (from, bytes) =>
      withGit(async (git) => {
        const revision = String(
          outputOf(await git(["fast-import", "--quiet"], commitOf(bytes))),
        ).trim()
        const flags = ["--porcelain", "--no-verify", "--no-signed", "--recurse-submodules=no"]
        const lease = `--force-with-lease=${ref}:${from ?? ""}`
        const pushed = await git(["push", ...flags, lease, "--", url, `${LOCAL_REF}:${ref}`])
        if (!pushed.isOk && CONFLICT.test(String(pushed.stdout) + pushed.stderr)) return null
        outputOf(pushed)
        return revision
      }),
  }
}

/** The input of `git fast-import`. The commit names neither the user nor the time. */
function commitOf(bytes: Uint8Array): Buffer {
  const head = [
    `commit ${LOCAL_REF}`,
    "mark :1",
    "committer quorate <quorate@invalid> 0 +0000",
    "data 0",
    `M 100644 inline ${FILE}`,
    `data ${bytes.length}\n`,
  ]
  return Buffer.concat([Buffer.from(head.join("\n")), bytes, Buffer.from("\n\nget-mark :1\n")])
}

type Git = (args: readonly string[], input?: Uint8Array) => Promise<GitResult>

/** @throws StorageError if git has failed. */
function outputOf({ isOk, stderr, stdout }: GitResult): Buffer {
  if (isOk) return stdout
  const text = `${stderr}\n${String(stdout.subarray(0, 1_000))}`
  const [pattern = /\S/, problem = "unreachable"] = PROBLEMS.find(([one]) => one.test(text)) ?? []
  const line = text.split("\n").find((one) => pattern.test(one)) ?? "git has failed"
  // A rule in the user's configuration may have added credentials to the URL.
  throw new StorageError(
    problem,
    line
      .replaceAll(/\/\/\S*@/g, "//")
      .trim()
      .slice(0, 200),
  )
}
