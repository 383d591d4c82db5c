import type { Random } from "../../../src/core/base/random.ts"
import type { Observer } from "./tally.ts"

/** @throws Error with what went wrong. */
export type SideStory = (random: Random, observer: Observer) => Promise<void>
