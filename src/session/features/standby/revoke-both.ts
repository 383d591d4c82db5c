/**
 * Revokes the standby login together with the shared one. The member keeps both refresh tokens
 * until the server has confirmed (`member/login/revocation.ts`).
 */

import { awaitLazyImport } from "../../../core/base/late.ts"
import type { CommandArgument } from "../../../core/ports/commands.ts"
import type { Coordinator } from "../../../core/ports/coordinator.ts"
import type { StandbyLogin } from "./login.ts"

/** @returns false if the server didn't confirm both. */
export async function revokeBoth(
  shared: Pick<Coordinator, "run">,
  standby: Pick<StandbyLogin, "take">,
  request: CommandArgument<"revoke">,
): Promise<boolean> {
  // This comes first. After the logout, any process would delete the standby login unrevoked.
  const login = await standby.take().catch(() => "unreadable" as const)
  if (login === null || login === "unreadable")
    return (await shared.run("revoke", request)) && login === null
  const { provider, refreshToken } = login
  const refreshParameters = login.terms ?? undefined
  try {
    return await shared.run("revoke", {
      ...request,
      standby: { refreshToken, terms: refreshParameters },
    })
  } catch (error) {
    // The member may not have kept the token, so this process tries once.
    const { revoke } = await awaitLazyImport(import("../../../io/oauth/revoke.ts"))
    await revoke(provider, refreshToken, refreshParameters)
    throw error
  }
}
