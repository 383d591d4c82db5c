/**
 * The TLS options of a store's URL. They are apart from `store-url.ts`, whose types applications
 * see: those must compile without Node's types.
 */

import { readFileSync } from "node:fs"
import type { ConnectionOptions } from "node:tls"

import { errorCodeOrNull } from "#base/errors"
import { invalidOption } from "./errors.ts"
import type { StoreUrl } from "./store-url.ts"

/**
 * Reads the files named by `cacert`, `cert` and `key`. The command-line clients of Redis and etcd
 * use the same names. Invalid certificates are rejected, whatever the environment says.
 */
export function readStoreTlsOptions({ host, params }: StoreUrl): ConnectionOptions {
  const files = { ca: params.get("cacert"), cert: params.get("cert"), key: params.get("key") }
  const named = Object.entries(files).flatMap(([name, path]) =>
    path === null ? [] : [[name, readNamedFile(path)] as const],
  )
  return {
    rejectUnauthorized: true,
    // TLS doesn't accept an IP address as a server name.
    ...(!/^[\d.]+$|:/.test(host) && { servername: host }),
    ...Object.fromEntries(named),
  }
}

function readNamedFile(path: string): string {
  try {
    return readFileSync(path, "utf8")
  } catch (error) {
    throw invalidOption(
      `can't read ${path}, which the store's URL names (${errorCodeOrNull(error)})`,
    )
  }
}
