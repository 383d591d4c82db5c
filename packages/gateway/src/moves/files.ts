/** Reads the files of other programs and notes their encoding, so that a change keeps it. */

import { isUtf8 } from "node:buffer"
import { readFileSync, statSync } from "node:fs"

import { type QuorateError, usageError } from "../../../../src/core/base/errors.ts"

export interface ProgramText {
  readonly text: string
  readonly encoding: BufferEncoding
}

/** No program keeps its login in a longer file than this. */
const BYTES_MAX = 1_048_576

/**
 * Matches the first nine control characters, which no text has. Encrypted files and UTF-16 without
 * a byte order mark contain some of them.
 */
const IS_BINARY = /[^\t-\u{10FFFF}]/u

/** @throws QuorateError `USAGE` if the file isn't text; the system's error. */
export function readProgramFile(path: string): ProgramText {
  if (statSync(path).size > BYTES_MAX)
    throw usageError("USAGE", `${path} is longer than 1 MB`, "name the program's own file")
  const bytes = readFileSync(path)
  const encoding = encodingOf(bytes)
  const text = bytes.toString(encoding)
  if (IS_BINARY.test(text) || text.startsWith("-----BEGIN PGP MESSAGE")) throw noText(path)
  return { text, encoding }
}

/**
 * In Latin-1 every byte is a character. So a file in any other code page can be read and written
 * back unchanged.
 */
function encodingOf(bytes: Buffer): BufferEncoding {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return "utf16le"
  return isUtf8(bytes) ? "utf8" : "latin1"
}

function noText(path: string): QuorateError {
  const message = `${path} is encrypted, or is not text that quorate can read`
  return usageError(
    "USAGE",
    message,
    "save it as UTF-8. If the program can run a command for its token, name `quorate token` there instead, and leave this file alone",
  )
}
