/** The programs that the members of a mixed cluster run. */

import { type MemberRelease, TODAY } from "./world/member-release.ts"
import { releasedMembers } from "../../test/released/released-member.ts"

export async function mixedReleases(): Promise<readonly MemberRelease[]> {
  return [TODAY, ...(await releasedMembers())]
}
