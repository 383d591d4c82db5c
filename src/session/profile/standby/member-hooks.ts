/** What the member of the shared login may ask about this device's standby login, and tell it. */

import type { MemberOptions } from "../../../member/types.ts"
import type { StandbyStore } from "./types.ts"

export type StandbyHooks = Pick<
  MemberOptions,
  "endOwnLogin" | "hasStandby" | "ownLoginEpoch" | "spareStandbyGrant"
>
export type BindingStore = Pick<StandbyStore, "readBinding" | "writeBinding">

export function standbyHooks(store: BindingStore): StandbyHooks {
  return {
    hasStandby: () => store.readBinding()?.id != null,
    ownLoginEpoch() {
      const binding = store.readBinding()
      if (binding?.id == null || binding.isLoggedOut === true) return undefined
      return binding.isAfterLogout === true ? binding.epoch : undefined
    },
    endOwnLogin(logoutAtMs) {
      const binding = store.readBinding()
      if (binding?.id == null || logoutAtMs <= (binding.ownSinceMs ?? Infinity)) return false
      store.writeBinding({ ...binding, isLoggedOut: true })
      return true
    },
    spareStandbyGrant() {
      const binding = store.readBinding()
      if (binding?.id != null) store.writeBinding({ ...binding, hasLeft: true })
    },
  }
}
