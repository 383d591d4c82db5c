/** Reads the files of other programs and notes their encoding, so that a change keeps it. */

import { type QuorateError, usageError } from "#base/errors"
import { readWithin } from "#files/read-within"
import { type DecodedFile, decodeFile } from "#files/text-encoding"

export type ProgramText = DecodedFile

/** No program keeps its login in a longer file than this. */
const BYTES_MAX = 1_048_576

/** Matches the first nine control characters, which encrypted files contain but no text does. */
const IS_BINARY = /[^\t-\u{10FFFF}]/u

/** @throws QuorateError `USAGE` if the file isn't text; the system's error. */
export function readProgramFile(path: string): ProgramText {
  const bytes = readWithin(path, BYTES_MAX)
  if (bytes === null)
    throw usageError("USAGE", `${path} is longer than 1 MB`, "specify the program's own file")
  const file = decodeFile(bytes)
  if (IS_BINARY.test(file.text) || file.text.startsWith("-----BEGIN PGP MESSAGE"))
    throw noText(path)
  // An odd number of bytes is not UTF-16.
  if (file.encoding.startsWith("utf16") && bytes.length % 2 === 1) throw noText(path)
  return file
}

function noText(path: string): QuorateError {
  const message = `${path} is encrypted, or is not text that quorate can read`
  return usageError(
    "USAGE",
    message,
    "save it as UTF-8. If the program can run a command for its token, configure " +
      "`quorate token` there instead, and leave this file unchanged",
  )
}
