/**
 * The build puts this file in place of the two WebAssembly modules that `@chainsafe/libp2p-noise`
 * instantiates on import. Nothing calls them, because every node gets `noise-crypto.ts`, and
 * instantiating them would take several MB of memory.
 */

export const newInstance = (): null => null

export class ChaCha20Poly1305 {}

export function digest(): never {
  throw new Error("Noise was started with its default primitives")
}
