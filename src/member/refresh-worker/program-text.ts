/**
 * The refresh worker's program as text, for applications whose bundle has no such file beside it.
 * `scripts/bundle.ts` fills it in; empty in a checkout.
 */
export const programText: string = ""
