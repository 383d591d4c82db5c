/** Resolves the subpath imports of package.json, by which packages reach the library. */

import { posix } from "node:path"

import packageJson from "../package.json" with { type: "json" }

const IMPORTS: Readonly<Record<string, string>> = packageJson.imports

/**
 * Returns the file that a relative or subpath import names. Null for any other import.
 *
 * @param importer - like the result, a path from the repository's root, with forward slashes.
 */
export function importedFile(importer: string, specifier: string): string | null {
  if (specifier.startsWith(".")) return posix.join(posix.dirname(importer), specifier)
  const [prefix, ...rest] = specifier.split("/")
  const file = IMPORTS[specifier] ?? IMPORTS[`${prefix}/*`]?.replace("*", rest.join("/"))
  return file === undefined ? null : posix.normalize(file)
}
