// One tab of a single-page application, with two OAuth libraries. `tabs.test.ts` calls it.

import { GoTrueClient } from "@supabase/auth-js"
import { IndexedDbDPoPStore, User, UserManager, WebStorageStateStore } from "oidc-client-ts"
import { forget, refreshOnce } from "quorate/fetch"

const { clientId, dpop, issuer, library, options, storage } = globalThis.SETTINGS
const reports = []
const plainFetch = fetch.bind(globalThis)
if (options !== null) {
  globalThis.fetch = refreshOnce({ ...options, onRefresh: (report) => reports.push(report) })
}

const libraries = {
  "oidc-client-ts"() {
    const users = new UserManager({
      authority: issuer,
      client_id: clientId,
      redirect_uri: location.origin,
      automaticSilentRenew: false,
      // Tests hold responses back, and the default of 10 seconds would abort the refresh.
      silentRequestTimeoutInSeconds: 300,
      userStore: new WebStorageStateStore({ store: globalThis[storage] }),
      ...(dpop && { dpop: { store: new IndexedDbDPoPStore() } }),
    })
    return {
      logIn: (tokens) => users.storeUser(new User({ ...tokens, profile: { sub: "ada" } })),
      refresh: async () => (await users.signinSilent()).refresh_token,
      // The library rejects the content type of oidc-provider's empty response.
      logOut: () =>
        users.revokeTokens(["refresh_token"]).catch((error) => {
          if (!error.message.includes("Content-Type")) throw error
        }),
    }
  },
  Supabase() {
    const client = new GoTrueClient({
      url: `${location.origin}/supabase`,
      storage: globalThis[storage],
      storageKey: "tokens",
      autoRefreshToken: false,
      skipAutoInitialize: true,
      fetch: globalThis.fetch,
    })
    const session = (tokens) => ({ ...tokens, expires_at: Math.floor(Date.now() / 1_000) + 300 })
    return {
      logIn: (tokens) => globalThis[storage].setItem("tokens", JSON.stringify(session(tokens))),
      async refresh() {
        const { data, error } = await client.refreshSession()
        if (error) throw error
        return data.session.refresh_token
      },
      logOut: () => client.signOut({ scope: "local" }),
    }
  },
}
Object.assign(globalThis, { app: libraries[library](), forget, plainFetch, reports })
