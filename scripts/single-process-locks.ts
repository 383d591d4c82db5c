/**
 * libp2p's peer store takes its locks from `mortice`, and never shares them between processes. On
 * Node, `mortice` still opens a `BroadcastChannel` for that, which keeps a program alive under Deno
 * (2.8 has no `unref` for it). So the build takes the package's own single-process entry.
 */

import { join } from "node:path"

import type { Plugin } from "esbuild"

export const singleProcessLocks: Plugin = {
  name: "single-process-locks",
  setup(make) {
    make.onResolve({ filter: /^\.\/node\.js$/ }, ({ resolveDir }) =>
      /[/\\]mortice[/\\]/.test(resolveDir) ? { path: join(resolveDir, "react-native.js") } : null,
    )
  },
}
