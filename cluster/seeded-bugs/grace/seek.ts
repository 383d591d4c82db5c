import { GRACE_PERIODS } from "../../simulate/grace-periods.ts"
import { seekStory } from "../seek-story.ts"

await seekStory(Object.values(GRACE_PERIODS))
