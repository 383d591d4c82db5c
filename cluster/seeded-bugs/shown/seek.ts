import { NEWER_PAIRS } from "../../simulate/newer-pairs.ts"
import { seekStory } from "../seek-story.ts"

await seekStory(Object.values(NEWER_PAIRS))
