/** When and where a user works with a desktop (device 0) and a laptop (device 1). */

import type { Random } from "../../../src/core/base/random.ts"

/** A device is on while it is used. The times are hours of the day. */
export type Use = readonly [device: number, from: number, to: number, place?: "away"]

export interface Habit {
  readonly day: (random: Random, isWorkday: boolean) => readonly Use[]
  /** True if device 0 is a server that is always on, and that no user sits at. */
  readonly hasServer?: true
}

const sometimes = (random: Random, share: number, use: Use): readonly Use[] =>
  random() < share ? [use] : []

export const HABITS: Readonly<Record<"home" | "office" | "server", Habit>> = {
  /** The desktop runs all day. The laptop is opened beside it at times, and in the evening. */
  home: {
    day: (random, isWorkday) =>
      isWorkday
        ? [
            [0, 8.5, 17.5],
            ...sometimes(random, 0.5, [1, 13, 14]),
            ...sometimes(random, 0.8, [1, 20, 22]),
          ]
        : [
            [random() < 0.5 ? 0 : 1, 10, 13],
            [1, 19, 21],
          ],
  },
  /**
   * The laptop goes to the office. The desktop is used in the evening, at times with the laptop.
   */
  office: {
    day: (random, isWorkday) =>
      isWorkday
        ? [
            [1, 9, 12, "away"],
            [1, 13, 17, "away"],
            [0, 19, 22.5],
            ...sometimes(random, 0.5, [1, 20, 21]),
          ]
        : [
            [0, 10, 14],
            [1, 13, 16],
          ],
  },
  /** The server needs a token every 15 minutes. The laptop is away on two workdays of five. */
  server: {
    hasServer: true,
    day: (random, isWorkday) => {
      if (!isWorkday) return [[1, 11, 14]]
      return random() < 0.4
        ? [
            [1, 9, 17, "away"],
            [1, 20, 22],
          ]
        : [
            [1, 9, 12],
            [1, 13, 17.5],
            [1, 20, 22],
          ]
    },
  },
}
