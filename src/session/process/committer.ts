/**
 * The program that a refresh worker starts if it has saved a response and the profile has no
 * primary process. See `commit-kept.ts`.
 *
 * Arguments: the profile's directory, and the members file if the application named one.
 */

import { commitKept } from "./commit-kept.ts"

const [profile, members] = process.argv.slice(2)
if (profile !== undefined) void commitKept(profile, members)
