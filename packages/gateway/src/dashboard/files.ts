/**
 * The files of the dashboard's page. None of them is secret. Decides which files there are and what
 * the browser may do with them: it may only run scripts that are files of this server, and only
 * connect to this server.
 */

import { readFileSync } from "node:fs"

import { isQuorateExecutable } from "#system/child-program"

interface PageFile {
  readonly body: string
  readonly headers: Readonly<Record<string, string>>
}

const HERE = new URL("./page/", import.meta.url)
const TYPES: Readonly<Record<string, string>> = {
  css: "text/css; charset=utf-8",
  html: "text/html; charset=utf-8",
  js: "text/javascript; charset=utf-8",
  svg: "image/svg+xml",
  ts: "text/javascript; charset=utf-8",
}
const HEADERS = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "referrer-policy": "no-referrer",
  "x-content-type-options": "nosniff",
  // The browser checks the files each time, so it doesn't show the old page after an update.
  "cache-control": "no-cache",
}

/**
 * Returns null if there is no such file.
 *
 * @param name the name in the URL. Empty for the page itself.
 */
export function pageFile(name: string): PageFile | null {
  const [, stem = "", type = ""] =
    /^([a-z-]+)\.(css|html|js|svg|ts)$/.exec(name || "index.html") ?? []
  const contentType = TYPES[type]
  if (contentType === undefined) return null
  const body = contentOf(stem, type)
  return body === null ? null : { body, headers: { ...HEADERS, "content-type": contentType } }
}

/** The package has the page's program as one file. A checkout has the original modules. */
function contentOf(stem: string, type: string): string | null {
  const text = readPageFile(`${stem}.${type}`)
  if (type !== "ts" && (type !== "js" || text !== null)) return text
  const source = text ?? readPageFile(`${stem}.ts`)
  return source === null ? null : withoutTypes(source)
}

function readPageFile(name: string): string | null {
  try {
    if (isQuorateExecutable())
      return process.getBuiltinModule("node:sea").getAsset(`page/${name}`, "utf8")
    return readFileSync(new URL(name, HERE), "utf8")
  } catch {
    return null
  }
}

/**
 * Removes the types without Node's warning that this function may change. Only a checkout uses it,
 * and its version of Node is fixed.
 */
function withoutTypes(source: string): string {
  const warn: unknown = Reflect.get(process, "emitWarning")
  process.emitWarning = () => undefined
  try {
    // Bun lacks this function, so importing it by name would stop every gateway there.
    return process.getBuiltinModule("node:module").stripTypeScriptTypes(source)
  } finally {
    Reflect.set(process, "emitWarning", warn)
  }
}
