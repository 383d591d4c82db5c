/** Collects the licences of the npm packages inside a bundle. They have to be shipped with it. */

import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

import type { Metafile } from "esbuild"

import { ROOT } from "../cluster/programs.ts"

/** Greedy, because a package may contain its own version of another one. */
const DIRECTORY = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/

/** Returns the directory of each npm package that went into these bundles. */
export function bundledPackages(made: readonly Metafile[]): readonly string[] {
  const paths = made.flatMap(({ inputs }) => Object.keys(inputs))
  const directories = new Set(paths.flatMap((path) => DIRECTORY.exec(path)?.[0] ?? []))
  return [...directories].map((directory) => join(ROOT, directory))
}

/** Lists each package with its version and its licence. */
export function licencesOf(made: readonly Metafile[]): string {
  // Some packages are installed several times.
  const licences = new Set(bundledPackages(made).map((directory) => licenceOf(directory)))
  return [...licences].toSorted().join("\n")
}

/**
 * @throws Error if the package neither has the text of its licence nor names one whose text is
 *   known here.
 */
export function licenceOf(directory: string): string {
  const { author, license, name, version } = JSON.parse(
    readFileSync(join(directory, "package.json"), "utf8"),
  ) as PackageFacts
  const files = readdirSync(directory).filter((file) => /^licen[cs]e/i.test(file))
  const texts = files.map((file) => readFileSync(join(directory, file), "utf8").trim())
  if (files.length === 0) {
    const owner = typeof author === "string" ? author : author?.name
    if (license?.includes("Apache-2.0")) texts.push(APACHE)
    else if (license === "MIT" && owner !== undefined) texts.push(mit(owner))
    else throw new Error(`${name} has no text of its licence`)
  }
  return `=== ${name} ${version} ===\n\n${texts.join("\n\n")}\n`
}

export interface PackageFacts {
  readonly name: string
  readonly version: string
  readonly license?: string
  readonly author?: string | { readonly name: string }
}

const APACHE = "Apache-2.0: the text is in the file LICENSE of quorate, which has the same licence."

/**
 * For packages that name this licence in `package.json` but leave out its text
 * (https://spdx.org/licenses/MIT.html).
 */
const mit = (owner: string): string => `MIT License

Copyright (c) ${owner}

Permission is hereby granted, free of charge, to any person obtaining a copy of this software and associated documentation files
(the "Software"), to deal in the Software without restriction, including without limitation the rights to use, copy, modify, merge,
publish, distribute, sublicense, and/or sell copies of the Software, and to permit persons to whom the Software is furnished to do
so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF
MERCHANTABILITY, FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE AUTHORS OR COPYRIGHT HOLDERS BE LIABLE
FOR ANY CLAIM, DAMAGES OR OTHER LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM, OUT OF OR IN
CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE SOFTWARE.`
