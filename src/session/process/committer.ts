/**
 * The program that a refresh worker starts if its primary process has ended in the middle of a
 * refresh. See `commit-kept.ts`.
 *
 * Arguments: the profile's directory, and the members file if the application named one.
 */

import { AFTER_SIGTERM, exitSoonAfterSigterm } from "../../member/refresh-worker/start-process.ts"
import { commitKept } from "./commit-kept.ts"

const [profile, members] = process.argv.slice(2).filter((word) => !word.startsWith("--"))
exitSoonAfterSigterm(process.argv.includes(AFTER_SIGTERM))
if (profile !== undefined) void commitKept(profile, members)
