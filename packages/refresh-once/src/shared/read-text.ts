/** Reads at most `limit` bytes. After an error, `text` is the part that arrived. */
export async function readText(
  message: Request | Response,
  limit: number,
  signal?: AbortSignal,
): Promise<{ readonly text: string; readonly error?: unknown }> {
  const decoder = new TextDecoder()
  let text = ""
  let cancel = (): void => {}
  try {
    // Firefox's requests and the responses of some libraries have no web stream.
    if (!message.body?.getReader) return { text: await message.text() }
    const reader = (message.body as ReadableStream<Uint8Array>).getReader()
    cancel = () => void reader.cancel().catch(() => {})
    signal?.addEventListener("abort", cancel)
    for (let size = 0; ;) {
      const { done, value } = await reader.read()
      signal?.throwIfAborted()
      if (done) return { text: text + decoder.decode() }
      size += value.length
      if (size > limit)
        throw Object.assign(new Error(`the body exceeds ${limit} bytes`), { code: "TOO_LARGE" })
      text += decoder.decode(value, { stream: true })
    }
  } catch (error) {
    cancel()
    return { text, error }
  }
}
