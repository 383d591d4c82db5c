import { UNAPPLIED_NEWS } from "../../simulate/unapplied-news.ts"
import { seekStory } from "../seek-story.ts"

await seekStory(Object.values(UNAPPLIED_NEWS))
