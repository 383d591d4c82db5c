// Each test has a process of its own, because Node chooses its authorities when it starts.

import { execFile } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

import { afterEach, expect, test } from "vitest"

import { reply, secureServer, selfSigned } from "../oauth/misbehaving.ts"
import { closeAll, closeLater } from "../oauth/sending.ts"
import { testDirectory } from "../storage/directory.ts"

afterEach(closeAll)

const SOURCE = new URL("../../../src/io/http/small-request.ts", import.meta.url).href
/** As on macOS, the system's authorities are not those in OpenSSL's files. */
const PROGRAM = `
  const tls = process.getBuiltinModule("node:tls")
  const usual = tls.getCACertificates
  tls.getCACertificates = (kind) => (kind === "system" ? JSON.parse(process.env.SYSTEM) : usual(kind))
  const { sendSmallRequest } = await import(${JSON.stringify(SOURCE)})
  for (const url of process.argv.slice(1))
    console.log(await sendSmallRequest(url, {}).then(({ status }) => status, ({ code }) => code))`

const FLAG = ["--use-openssl-ca"]
/** These leave OpenSSL's store on and its option off, as in Homebrew's build of Node. */
const BUILT_IN = [...FLAG, "--no-use-openssl-ca"]

test.for([
  ["has no authority", FLAG, false, "DEPTH_ZERO_SELF_SIGNED_CERT"],
  ["has the other server's authority", FLAG, true, "200"],
  ["has that authority, and Node was built to use OpenSSL's", BUILT_IN, true, "200"],
] as const)(
  "OpenSSL's authorities stay trusted after a failed check, if the system %s",
  { tags: "long" },
  async ([, flags, isKnown, between], { skip }) => {
    const [first, second] = [selfSigned(), selfSigned("other")]
    if (first === null || second === null) return skip("needs openssl")
    const [issuer = "", other = ""] = await Promise.all(
      [first, second].map(async (certificate) => {
        const server = secureServer(certificate, (socket) => socket.end(reply(200, "{}")))
        return `https://127.0.0.1:${(await closeLater(server)).port}/`
      }),
    )
    const file = join(testDirectory(), "issuer.pem")
    writeFileSync(file, first.cert)
    const env = {
      SSL_CERT_FILE: file,
      SYSTEM: JSON.stringify(isKnown ? [String(second.cert)] : []),
    }
    const words = [...flags, "--input-type=module", "-e", PROGRAM, issuer, other, issuer]

    const { stdout } = await promisify(execFile)(process.execPath, words, { env })

    expect(stdout.trim().split("\n")).toEqual(["200", between, "200"])
  },
)

test(
  "connections share one context until an authority is added",
  { tags: "long" },
  async ({ skip }) => {
    const [first, second] = [selfSigned(), selfSigned("other")]
    if (first === null || second === null) return skip("needs openssl")
    const file = join(testDirectory(), "system.pem")
    writeFileSync(file, first.cert)
    const source = JSON.stringify(new URL("authorities.ts", SOURCE).href)
    const program = `const { authorities, nodeTls, readAuthorities } = await import(${source})
    readAuthorities()
    const contexts = [authorities(), authorities()]
    nodeTls().setDefaultCACertificates([process.env.ADDED])
    contexts.push(authorities())
    console.log(contexts.map((one) => one.secureContext === contexts[0].secureContext).join())`
    const env = { SSL_CERT_FILE: file, ADDED: String(second.cert) }

    const { stdout } = await promisify(execFile)(
      process.execPath,
      ["--input-type=module", "-e", program],
      { env },
    )

    expect(stdout.trim()).toBe("true,true,false")
  },
)
