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
  const files = { ca: "cacert", cert: "cert", key: "key" }
  const named = Object.entries(files).flatMap(([name, parameter]) => {
    const path = params.get(parameter)
    return path === null ? [] : [[name, readNamedFile(parameter, path)] as const]
  })
  return {
    rejectUnauthorized: true,
    // TLS doesn't accept an IP address as a server name.
    ...(!/^[\d.]+$|:/.test(host) && { servername: host }),
    ...Object.fromEntries(named),
  }
}

/** The error omits the path, because a user may have put the key itself in its place. */
function readNamedFile(parameter: string, path: string): string {
  try {
    return readFileSync(path, "utf8")
  } catch (error) {
    throw invalidOption(
      `can't read the file that \`${parameter}\` in the store's URL names (${errorCodeOrNull(error)})`,
    )
  }
}
