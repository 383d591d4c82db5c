/** The first numbers stand for the gate's sequences of the life cycle, and the others for seeds. */

import { KEY_SEQUENCES, seededSequence } from "../../simulate/life-cycle/sequences.ts"
import { Threads } from "../../simulate/life-cycle/threads.ts"
import { seekStory } from "../seek-story.ts"

const SEEDS = 100
const sequences = [
  ...Object.values(KEY_SEQUENCES).map((text) => text.split(", ")),
  ...Array.from({ length: SEEDS }, (_, at) => seededSequence(at + 1)),
]

await using threads = new Threads(1)
await seekStory(
  sequences.map((words) => async () => {
    const { violation } = await threads.live(words)
    if (violation !== null) throw new Error(violation)
  }),
)
