import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { createServer } from "node:https"
import type { AddressInfo } from "node:net"
import { delimiter, resolve } from "node:path"
import { text } from "node:stream/consumers"

import { expect, onTestFinished, test } from "vitest"

import { readTokens } from "../../../src/core/oauth/answers/tokens.ts"
import { openSession } from "../../../src/index.ts"
import { unverifiedJwtClaims } from "../../../src/core/oauth/answers/lifetime.ts"
import { selfSigned } from "../../../packages/gateway/test/certificate.ts"
import { type Lab, lab } from "./quorate.ts"

/**
 * Calls the real git, which calls the command. @returns what git printed, or null if it got no
 * credentials.
 */
async function git(
  one: Lab,
  action: "fill" | "reject",
  request: Readonly<Record<string, string>>,
): Promise<string | null> {
  const helper = "!node_modules/.bin/quorate credential git git.example"
  const lines = Object.entries(request).map(([key, value]) => `${key}=${value}\n`)
  const child = spawn("git", ["-c", `credential.helper=${helper}`, "credential", action], {
    stdio: ["pipe", "pipe", "ignore"],
    env: {
      ...process.env,
      GIT_CONFIG_NOSYSTEM: "1",
      GIT_CONFIG_GLOBAL: one.file("gitconfig", ""),
      GIT_TERMINAL_PROMPT: "0",
      GIT_ASKPASS: "",
      QUORATE_PROFILE: one.profile,
    },
  })
  child.stdin.end(`${lines.join("")}\n`)
  const [said, [code]] = await Promise.all([text(child.stdout), once(child, "close")])
  return code === 0 ? said : null
}

test(
  "the git credential helper refreshes a rejected token once, and gives it for its own host only",
  { tags: "long" },
  async () => {
    const one = await lab()
    const minted = await one.loggedIn()
    const mine = { protocol: "https", host: "git.example" }

    expect(await git(one, "fill", mine)).toContain(
      `username=oauth2\npassword=${minted.access_token}\n`,
    )
    for (const foreign of [
      { protocol: "https", host: "evil.example" },
      { protocol: "http", host: "git.example" },
    ]) {
      expect(await git(one, "fill", foreign)).toBeNull()
    }
    const refused = { ...mine, username: "oauth2", password: minted.access_token }
    await git(one, "reject", refused)
    await git(one, "reject", refused)

    const { value } = await one.json("token")
    expect(value).toMatchObject({ generation: 2 })
    // Newer versions of git ask again if the password has expired.
    const request = "protocol=https\nhost=git.example\nusername=ada\n\n"
    expect(await one.runWithInput(request, "credential", "git", "git.example", "get")).toEqual({
      code: 0,
      stderr: "",
      stdout: `username=ada\npassword=${String(value["access_token"])}\npassword_expiry_utc=${String(value["expires_at"])}\n`,
    })
    expect(one.server.counters().posts).toBe(1)
  },
)

test("the git and Docker credential helpers give no token for a foreign host", async () => {
  const one = await lab()
  const asked = "protocol=https\nhost=evil.example\n\n"

  const git = await one.runWithInput(asked, "credential", "git", "git.example", "get")
  const docker = await one.runWithInput(
    "evil.example",
    "credential",
    "docker",
    "registry.example",
    "get",
  )

  expect(git).toMatchObject({ code: 0, stderr: "" })
  expect(git.stdout.trim()).toBe("")
  expect(docker).toEqual({
    code: 1,
    stderr: "",
    stdout: "credentials not found in native keychain\n",
  })
})

test.each([
  ["a token with at least half of its life left", 0],
  ["the current token if the server gives no newer one", Infinity],
])(
  "git and Docker, which work with one token for long, get %s",
  { tags: "long" },
  async (_, refusals) => {
    const one = await lab()
    const { issuer } = one.server
    const minted = await one.server.mint()
    const provider = { issuer, clientId: "quorate-public", replayPolicy: "strict" }
    const session = await openSession({ profile: one.profile, provider, key: "file" })
    // A third of its life is left.
    const issuedAtMs = Date.now() - (minted.expires_in * 2_000) / 3
    await session.login(readTokens({ ...minted }).tokens, issuedAtMs)
    await session.close()
    one.server.knobs.turnAway = { status: 503, error: "", remaining: refusals, retryAfter: null }

    const kubectl = await one.run("credential", "kubectl")
    const asked = ["credential", "docker", "registry.example", "get"]
    const docker = await one.runWithInput("registry.example", ...asked)

    expect(kubectl.stdout).toContain(minted.access_token)
    const isCurrent = JSON.parse(docker.stdout).Secret === minted.access_token
    expect(isCurrent).toBe(refusals > 0)
  },
)

test(
  "the kubectl and Docker credential helpers answer in the version of the protocol that was asked for",
  { tags: "long" },
  async () => {
    const one = await lab()
    await one.setUp()
    expect(await one.run("credential", "kubectl")).toMatchObject({ code: 3, stdout: "" })
    const minted = await one.server.mint()
    const { access_token: token } = minted
    await one.runWithInput(JSON.stringify(minted), "login", "--import", "-")
    const { value } = await one.json("token")
    const expiry = new Date(Number(value["expires_at"]) * 1_000).toISOString().replace(".000", "")
    const docker = (server: string): ReturnType<Lab["run"]> =>
      one.runWithInput(server, "credential", "docker", "registry.example:5000", "get")

    const first = await one.run("credential", "kubectl")
    one.environment = {
      KUBERNETES_EXEC_INFO:
        '{"kind":"ExecCredential","apiVersion":"client.authentication.k8s.io/v1","spec":{"interactive":false}}',
    }
    const second = await one.run("credential", "kubectl")

    const status = { token, expirationTimestamp: expiry }
    const kind = "ExecCredential"
    const group = "client.authentication.k8s.io"
    // Without a version the response has the one that the manual configures.
    expect(JSON.parse(first.stdout)).toEqual({ apiVersion: `${group}/v1beta1`, kind, status })
    expect(JSON.parse(second.stdout)).toEqual({ apiVersion: `${group}/v1`, kind, status })
    const server = "https://registry.example:5000/v2/"
    expect(JSON.parse((await docker(server)).stdout)).toEqual({
      ServerURL: server,
      Username: "oauth2",
      Secret: token,
    })
    expect(await docker("https://registry.example/v2/")).toEqual({
      code: 1,
      stderr: "",
      stdout: "credentials not found in native keychain\n",
    })
    const wrong = await one.run("credential", "docker", "https://registry.example", "get")
    expect(wrong).toMatchObject({ code: 2, stdout: "" })
    expect(wrong.stderr).toContain("docker asks with `quorate credential docker HOST get`")
  },
)

test.each([
  ["git", "bitbucket.org", [], "username=x-token-auth"],
  ["git", "git.example", ["--username", "ada"], "username=ada"],
  ["docker", "europe-docker.pkg.dev", [], '"Username":"oauth2accesstoken"'],
])("`credential %s %s` with %j gives the user name that the server wants", async (...row) => {
  const [tool, host, words, expected] = row
  const one = await lab()
  await one.loggedIn()
  const asked = tool === "git" ? `protocol=https\nhost=${host}\n\n` : host

  const { stdout } = await one.runWithInput(asked, "credential", tool, host, "get", ...words)

  expect(stdout).toContain(expected)
})

/** Runs the manual's lines for a program, and then `more`, in a home of their own. */
function asInManual(one: Lab, program: string, more: string): Promise<string> {
  const manual = readFileSync("packages/gateway/docs/third-party-programs.md", "utf8")
  const lines = manual.split(`**${program}**`)[1]?.split("```")[1]?.replace(/^sh/, "")
  const { PATH = "" } = process.env
  const child = spawn("sh", ["-ec", `${lines ?? "exit 1"}\n${more}`], {
    stdio: ["ignore", "pipe", "inherit"],
    env: {
      PATH: [resolve("node_modules/.bin"), PATH].join(delimiter),
      HOME: one.directory,
      QUORATE_PROFILE: one.profile,
      GIT_CONFIG_NOSYSTEM: "1",
      GIT_TERMINAL_PROMPT: "0",
      KUBECONFIG: resolve(one.directory, "kube.json"),
    },
  })
  return text(child.stdout)
}

test("git as the manual sets it up gets the token where another helper has an old password", async () => {
  const one = await lab()
  const { access_token: token } = await one.loggedIn()
  one.file(".gitconfig", "[credential]\n  helper = store\n")
  one.file(".git-credentials", "https://ada:old@git.example\n")
  const ask = "printf 'protocol=https\\nhost=git.example\\n\\n' | git credential fill"

  expect(await asInManual(one, "git", ask)).toContain(`password=${token}\n`)
})

test("the kubectl credential helper gives the login's ID token where it is asked to, and refreshes only for a new one", async () => {
  const one = await lab({ accessTokenTtlSeconds: 300 })
  await one.loggedIn()
  const ask = async (): Promise<{ token: string; expirationTimestamp: string }> => {
    const { stdout } = await one.run("credential", "kubectl", "--id-token")
    return (JSON.parse(stdout) as { status: { token: string; expirationTimestamp: string } }).status
  }

  // The login was made without one.
  const first = await ask()
  const second = await ask()

  const { exp, sub } = unverifiedJwtClaims(first.token)
  expect(sub).toBe("ada")
  expect(Date.parse(first.expirationTimestamp) / 1_000 - Number(exp)).toBeLessThanOrEqual(1)
  expect(second.token).toBe(first.token)
  expect(one.server.counters().posts).toBe(1)
  expect(await one.json("token")).not.toHaveProperty("value.id_token")
  expect(await one.json("credential", "docker", "a.example", "get", "--id-token")).toMatchObject({
    code: 2,
  })
})

const hasKubectl = spawnSync("kubectl", ["version", "--client"]).status === 0

test.runIf(hasKubectl)(
  "kubectl as the manual sets it up sends the login's ID token",
  { tags: "long" },
  async () => {
    const one = await lab()
    await one.loggedIn()
    const seen: unknown[] = []
    const cluster = createServer(selfSigned(), ({ headers }, response) => {
      seen.push(headers.authorization)
      response.end("{}")
    })
    await new Promise<void>((ready) => cluster.listen(0, "127.0.0.1", ready))
    onTestFinished(() => void cluster.close())
    const server = `https://127.0.0.1:${(cluster.address() as AddressInfo).port}`
    const context = { name: "c", context: { cluster: "c", user: "me" } }
    const config = {
      apiVersion: "v1",
      kind: "Config",
      "current-context": "c",
      clusters: [{ name: "c", cluster: { server, "insecure-skip-tls-verify": true } }],
      users: [{ name: "me", user: { token: "old" } }],
      contexts: [context],
    }
    one.file("kube.json", JSON.stringify(config))

    await asInManual(one, "kubectl", "kubectl get --raw /version")

    const [, idToken = ""] = /^Bearer (.*)$/.exec(String(seen.at(-1))) ?? []
    expect(unverifiedJwtClaims(idToken)).toMatchObject({ sub: "ada", aud: "quorate-public" })
  },
)
