/**
 * Draws a QR code in a terminal, always dark on light, because cameras need that.
 */

import { styleText } from "node:util"

import encodeQr from "qr"

/**
 * Uses half blocks, so that one line shows two rows of the code. They are white, and stand for the
 * light squares. Cameras need a margin of four squares (ISO/IEC 18004).
 */
export function qrText(text: string): string {
  const lines = encodeQr(text, "ascii", { ecc: "low", border: 4 }).trimEnd().split("\n")
  const painted = lines.map((line) =>
    styleText(["whiteBright", "bgBlack"], line, { validateStream: false }),
  )
  return painted.join("\n")
}
