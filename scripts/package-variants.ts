/**
 * Two packages have another variant of one module, which their own package.json selects for other
 * platforms. The build takes these variants as they are published.
 */

import { join } from "node:path"

import type { Plugin } from "esbuild"

const VARIANTS = [
  // libp2p's peer store never shares its locks between processes. On Node, `mortice` still opens a
  // `BroadcastChannel` for that, which keeps a program alive under Deno (2.8 has no `unref` for
  // it).
  { within: /[/\\]mortice[/\\]/, filter: /^\.\/node\.js$/, variant: "react-native.js" },
  // Noise's default primitives are never called, because each node gets `noise-crypto.ts`. On Node
  // they still instantiate two WebAssembly modules, which take several MB of memory.
  {
    within: /[/\\]@libp2p[/\\]noise[/\\]/,
    filter: /^\.\/crypto\/index\.js$/,
    variant: "crypto/index.browser.js",
  },
]

export const packageVariants: Plugin = {
  name: "package-variants",
  setup(make) {
    for (const { filter, variant, within } of VARIANTS) {
      make.onResolve({ filter }, ({ resolveDir }) =>
        within.test(resolveDir) ? { path: join(resolveDir, variant) } : null,
      )
    }
  },
}
