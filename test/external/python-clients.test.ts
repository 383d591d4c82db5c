// Python's OAuth libraries from Debian at the gateway's token endpoint. They refresh by themselves
// when their token has expired.

import { execFile } from "node:child_process"
import { promisify } from "node:util"

import { expect, test } from "vitest"

import { placeholderFor } from "../../packages/gateway/src/clients.ts"
import { served } from "../../packages/gateway/test/gateways.ts"

/**
 * Each program calls an API, which is the gateway itself, with an expired token. Then it prints the
 * token that it has.
 */
const PROGRAMS = {
  "requests-oauthlib": `
from requests_oauthlib import OAuth2Session
kept = []
client = OAuth2Session("app", token=old, auto_refresh_url=url, auto_refresh_kwargs={"client_id": "app"}, token_updater=kept.append)
client.get(api)
token = kept[0]`,
  Authlib: `
from authlib.integrations.requests_client import OAuth2Session
client = OAuth2Session("app", "its own", token=old, token_endpoint=url)
client.get(api)
token = client.token`,
}

test.each(Object.entries(PROGRAMS))(
  "%s replaces its expired token with the login's token, and keeps the placeholder",
  async (_name, program) => {
    const { clients, gateway, session } = await served({}, { accessTokenTtlSeconds: 3_600 })
    const placeholder = placeholderFor(clients, "app")
    const old = {
      access_token: "old",
      token_type: "Bearer",
      refresh_token: placeholder,
      expires_at: 1,
    }
    const script = `import json, sys
url, api, old = sys.argv[1], sys.argv[2], json.loads(sys.argv[3])${program}
print(json.dumps(token))`
    const args = [`${gateway.url}/oauth/token`, `${gateway.url}/healthz`, JSON.stringify(old)]

    const { stdout } = await promisify(execFile)("/usr/bin/python3", ["-c", script, ...args], {
      env: { ...process.env, OAUTHLIB_INSECURE_TRANSPORT: "1" },
    })

    const { accessToken } = await session.getToken()
    expect(JSON.parse(stdout)).toMatchObject({
      access_token: accessToken,
      refresh_token: placeholder,
    })
  },
)
