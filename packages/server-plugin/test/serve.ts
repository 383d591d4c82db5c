/**
 * Runs the server as a program. It prints its issuer and the first refresh token of a login. Its
 * arguments are the database and the port.
 */

import { serveProvider } from "./server.ts"

const [path = "", port = "0"] = process.argv.slice(2)
const { issuer, login } = await serveProvider(path, { port: Number(port) })
process.stdout.write(JSON.stringify({ issuer, token: await login() }))
