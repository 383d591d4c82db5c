/**
 * The error for bytes from outside that were refused. Callers decide what happens to the connection
 * or the file from which the bytes came.
 */

type FrameReason =
  /** The value is longer than its limit. */
  | "too-long"
  | "empty"
  /** The bytes aren't msgpack, are incomplete, or continue after the value. */
  | "malformed"
  | "too-deep"
  /** The bytes contain more values than any message does. */
  | "too-many"
  /**
   * The bytes are msgpack, but of a kind that quorate never writes, such as extensions, or keys
   * that aren't strings.
   */
  | "not-plain"
  /** The value has wrong or missing fields. */
  | "invalid"

/**
 * The only error that the decoders in this folder throw. Its message names the reason and the
 * field, but never the content, because that may be a token.
 */
export class FrameError extends Error {
  override readonly name: string = "FrameError"
  readonly reason: FrameReason
  /**
   * The path of the first invalid field, such as `message.entries.0.term`. Empty if the reason
   * isn't a field.
   */
  readonly where: string

  /** @param message the type of the message that was rejected, if it is known. */
  constructor(reason: FrameReason, where = "", message = "") {
    const at = where === "" ? "" : ` at ${where}`
    super(message === "" ? `${reason}${at}` : `${reason}${at}: the message "${message}"`)
    this.reason = reason
    this.where = where
  }
}
