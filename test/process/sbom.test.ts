// The packed package lists what it bundles, and the audit asks a registry about exactly that.

import { execFile } from "node:child_process"
import { once } from "node:events"
import { readdirSync, readFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { gunzipSync } from "node:zlib"

import { expect, onTestFinished, test } from "vitest"

import packageJson from "../../package.json" with { type: "json" }
import { type Sbom, SBOM_FILE } from "../../scripts/sbom.ts"
import { directory } from "../session/profiles.ts"
import { application } from "./packed.ts"

const AUDIT = join(import.meta.dirname, "../../scripts/audit.ts")
/** esbuild writes the path of each module above its code. */
const MODULE_COMMENT = /^\/\/ .*node_modules\/((?:@[^/]+\/)?[^/]+)\//gm

/** Runs the audit against a registry on this machine that has these advisories. */
async function audit(sbom: string, advisories: object) {
  let asked: Record<string, readonly string[]> = {}
  const registry = createServer((request, response) => {
    const isAudit = request.url?.endsWith("/advisories/bulk") === true
    const chunks: Buffer[] = []
    request.on("data", (chunk: Buffer) => chunks.push(chunk))
    request.on("end", () => {
      if (isAudit) asked = JSON.parse(String(gunzipSync(Buffer.concat(chunks))))
      response.writeHead(isAudit ? 200 : 404, { "content-type": "application/json" })
      response.end(JSON.stringify(isAudit ? advisories : {}))
    })
  }).listen(0, "127.0.0.1")
  await once(registry, "listening")
  onTestFinished(() => void registry.close())
  const env = {
    PATH: process.env["PATH"],
    HOME: directory(),
    npm_config_registry: `http://127.0.0.1:${(registry.address() as AddressInfo).port}/`,
    npm_config_noproxy: "127.0.0.1",
    npm_config_update_notifier: "false",
  }
  const { promise, resolve } = Promise.withResolvers<{ isClean: boolean; stdout: string }>()
  execFile(process.execPath, [AUDIT, sbom], { env }, (error, stdout) =>
    resolve({ isClean: error === null, stdout }),
  )
  return { ...(await promise), asked }
}

test(
  "the package's SBOM lists every bundled package, and an advisory for one fails the audit",
  { tags: "long" },
  async () => {
    const lib = join(application(directory()), "node_modules/quorate/dist/lib")
    const sbom = join(lib, SBOM_FILE)
    const { components, metadata } = JSON.parse(readFileSync(sbom, "utf8")) as Sbom
    const inCode = readdirSync(lib, { recursive: true, encoding: "utf8" })
      .filter((file) => /\.c?js$/.test(file))
      .flatMap((file) => [...readFileSync(join(lib, file), "utf8").matchAll(MODULE_COMMENT)])
      .map(([, name]) => name)

    expect(metadata.component.purl).toBe(`pkg:npm/quorate@${packageJson.version}`)
    expect(inCode).toContain("libp2p")
    expect(components.map(({ name }) => name)).toEqual(expect.arrayContaining([...new Set(inCode)]))
    expect(components.map(({ name }) => name)).not.toContain("vitest")

    const clean = await audit(sbom, {})
    const asked = Object.entries(clean.asked).flatMap(([name, all]) =>
      all.map((one) => `${name}@${one}`),
    )
    expect(clean.isClean).toBe(true)
    expect(asked.toSorted()).toEqual(
      components.map(({ name, version }) => `${name}@${version}`).toSorted(),
    )

    const advisory = { id: 1, title: "a flaw in libp2p", severity: "low", vulnerable_versions: "*" }
    expect(await audit(sbom, { libp2p: [advisory] })).toMatchObject({
      isClean: false,
      stdout: expect.stringContaining(advisory.title),
    })
  },
)
