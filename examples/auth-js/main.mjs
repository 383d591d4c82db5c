// Runs instance.mjs twice, and sends both instances parallel requests with one expired session:
// first without `refreshOnce`, then with it. Needs `redis-server` on the PATH.

import { fork, spawn } from "node:child_process"
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { encode } from "@auth/core/jwt"
import { startAuthorizationServer } from "quorate/testing/authorization-server"

const COOKIE = "authjs.session-token"
const REQUESTS = 8
const secret = randomUUID()

/** Redis can't choose a free port, so it listens on a Unix socket. Returns the socket's path. */
async function startRedis() {
  const folder = mkdtempSync(join(tmpdir(), "auth-js-"))
  const socket = join(folder, "redis")
  const args = ["--port", "0", "--unixsocket", socket, "--dir", folder, "--save", ""]
  const child = spawn("redis-server", args, { stdio: ["ignore", "pipe", "inherit"] })
  process.once("exit", () => {
    child.kill()
    rmSync(folder, { recursive: true, force: true })
  })
  await new Promise((resolve, reject) => {
    child.stdout.on("data", (text) => /ready to accept/i.test(text) && resolve())
    child.on("error", () => reject(new Error("This example needs redis-server on the PATH.")))
    child.on("exit", () => reject(new Error("redis-server did not start.")))
  })
  return socket
}

async function startInstance(env) {
  const child = fork(join(import.meta.dirname, "instance.mjs"), { env: { ...process.env, ...env } })
  process.once("exit", () => child.kill("SIGKILL"))
  const [port] = await once(child, "message")
  return `http://127.0.0.1:${port}`
}

/** Loads a page whose requests all carry the same cookie, as a browser does. */
async function loadPage(redisUrl, isProtected) {
  const server = await startAuthorizationServer({ delayAfterCommitMs: 100 })
  const env = {
    AUTH_SECRET: secret,
    CLIENT_ID: server.clientId,
    REDIS_URL: redisUrl,
    TOKEN_ENDPOINT: server.tokenEndpoint,
    UNPROTECTED: isProtected ? "" : "1",
  }
  const instances = await Promise.all([startInstance(env), startInstance(env)])
  const token = { refreshToken: (await server.mint()).refresh_token, expiresAt: 0 }
  const headers = { cookie: `${COOKIE}=${await encode({ token, secret, salt: COOKIE })}` }
  const sessions = await Promise.all(
    Array.from({ length: REQUESTS }, async (_, index) => {
      const response = await fetch(`${instances[index % 2]}/auth/session`, { headers })
      return response.json()
    }),
  )
  const { familiesRevoked, posts } = server.counters()
  const served = sessions.filter((session) => session?.isFresh).length
  return { served, posts, isRevoked: familiesRevoked > 0 }
}

function report(title, { isRevoked, posts, served }, isExpected) {
  const grant = isRevoked ? "revoked" : "valid"
  const result = `${served} of ${REQUESTS} requests served, refreshes sent: ${posts}, grant ${grant}`
  process.stdout.write(`${isExpected ? "✓" : "✗"} ${title}: ${result}\n`)
  if (!isExpected) process.exitCode = 1
}

const redisUrl = await startRedis()
const plain = await loadPage(redisUrl, false)
report("plain fetch", plain, plain.isRevoked)
const shared = await loadPage(redisUrl, true)
report("refreshOnce", shared, shared.served === REQUESTS && shared.posts === 1)
process.exit()
