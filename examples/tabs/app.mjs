// A single-page application with oidc-client-ts. All its tabs share one login in localStorage.

import { UserManager, WebStorageStateStore } from "oidc-client-ts"
import { refreshOnce } from "quorate/fetch"

const isProtected = localStorage.getItem("unprotected") === null

// This is the only line that an application adds.
if (isProtected) globalThis.fetch = refreshOnce()

const users = new UserManager({
  authority: ISSUER,
  client_id: CLIENT_ID,
  redirect_uri: `${location.origin}/callback`,
  scope: "openid offline_access",
  prompt: "consent",
  automaticSilentRenew: false,
  userStore: new WebStorageStateStore({ store: localStorage }),
})
const element = (id) => document.getElementById(id)

async function show(failure) {
  const user = await users.getUser()
  const { familiesRevoked, refreshes } = await (await fetch("/counters")).json()
  element("status").textContent =
    failure ?? (user ? `Signed in. Access token ${user.access_token.slice(0, 6)}…` : "Signed out.")
  element("counters").textContent = `refreshes: ${refreshes}, grants revoked: ${familiesRevoked}`
  // The library keeps the user even after the server has revoked the grant.
  element("sign-in").hidden = user !== null && failure === undefined
  element("refresh").hidden = element("sign-out").hidden = user === null
}

async function refresh() {
  element("status").textContent = "Refreshing… Try to reload or close this tab now."
  await users.signinSilent().then(
    () => show(),
    (error) => show(`The refresh failed: ${error.message}`),
  )
}

const tabs = new BroadcastChannel("tabs")
const commands = { show, refresh, reload: () => location.reload() }
tabs.onmessage = ({ data }) => void commands[data]()
function inAllTabs(command) {
  tabs.postMessage(command)
  void commands[command]()
}

element("sign-in").onclick = () => users.signinRedirect()
element("refresh").onclick = () => inAllTabs("refresh")
element("sign-out").onclick = async () => {
  const { refresh_token: token } = await users.getUser()
  const body = new URLSearchParams({ token, client_id: CLIENT_ID })
  await fetch(await users.metadataService.getRevocationEndpoint(), { method: "POST", body })
  await users.removeUser()
  inAllTabs("reload")
}
element("protected").checked = isProtected
element("protected").onchange = () => {
  if (isProtected) localStorage.setItem("unprotected", "")
  else localStorage.removeItem("unprotected")
  inAllTabs("reload")
}

if (location.pathname === "/callback") {
  const { href } = location
  history.replaceState(null, "", "/")
  await users.signinCallback(href).then(
    () => inAllTabs("show"),
    (error) => show(`The sign-in failed: ${error.message}`),
  )
} else await show()
