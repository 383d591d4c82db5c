// A plain OAuth client behind the calls of a session. It keeps its tokens in a file without a lock,
// and retries a failed refresh with exponential backoff.

import { readFileSync, renameSync, writeFileSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"

const BACKOFF_MS = { first: 200, longest: 10_000 }

export function openSession({ profile: file, provider: { clientId, tokenEndpoint } }) {
  function save(tokens) {
    const expiresAt = Date.now() + 1_000 * tokens.expires_in
    writeFileSync(`${file}.${process.pid}`, JSON.stringify({ ...tokens, expiresAt }))
    renameSync(`${file}.${process.pid}`, file)
  }

  async function getToken() {
    for (let ms = BACKOFF_MS.first; ; ms = Math.min(2 * ms, BACKOFF_MS.longest)) {
      const { access_token, expiresAt, refresh_token } = JSON.parse(readFileSync(file, "utf8"))
      if (Date.now() < expiresAt) return { accessToken: access_token }
      const form = { grant_type: "refresh_token", client_id: clientId, refresh_token }
      const response = await fetch(tokenEndpoint, {
        method: "POST",
        body: new URLSearchParams(form),
      })
      const text = await response.text()
      if (response.ok) save(JSON.parse(text))
      else if (response.status >= 500) await sleep(ms)
      else throw Object.assign(new Error("the server has rejected the token"), { kind: "login" })
    }
  }

  return { login: save, getToken, status: () => ({}), close: () => {} }
}
