import { execFileSync } from "node:child_process"
import { renameSync } from "node:fs"
import { join } from "node:path"

import { directory } from "./profiles.ts"

interface GitStorage {
  readonly url: string
  readonly objects: () => Buffer[]
  readonly setReachable: (isReachable: boolean) => void
}

/** A git repository for a storage witness, whose current objects a test can read. */
export function gitStorage(): GitStorage {
  const url = join(directory(), "witness.git")
  execFileSync("git", ["init", "--quiet", "--bare", url])
  let path = url
  const git = (...args: string[]): Buffer => execFileSync("git", ["-C", path, ...args])
  const objectOf = (ref: string): Buffer =>
    git("cat-file", "blob", /blob (\w+)/.exec(String(git("ls-tree", ref)))?.[1] ?? "")
  const refs = (): string[] => String(git("for-each-ref", "--format=%(refname)")).match(/.+/g) ?? []
  const move = (to: string): void => (renameSync(path, to), void (path = to))
  return {
    url,
    objects: () => refs().map(objectOf),
    setReachable: (isReachable: boolean) => move(isReachable ? url : `${url}.away`),
  }
}
