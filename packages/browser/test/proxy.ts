/**
 * A proxy between a page and its gateway. It counts the event streams that pass, and can hold them
 * back.
 */

import { request } from "node:http"

import { serve } from "../../adapters/test/api.ts"

export interface Between {
  readonly url: string
  /** How many streams were opened. */
  streams: number
  /** If true, no part of a stream arrives, as with a proxy that waits for the stream's end. */
  holdsBack: boolean
}

export async function between(gateway: string): Promise<Between> {
  const url = await serve((incoming, outgoing, body) => {
    const path = incoming.url ?? ""
    if (path === "/v1/events" && incoming.method === "GET") {
      made.streams += 1
      if (made.holdsBack) return
    }
    const { headers, method = "GET" } = incoming
    const sent = request(new URL(path, gateway), { headers, method }, (answer) => {
      outgoing.writeHead(answer.statusCode ?? 502, answer.headers)
      answer.pipe(outgoing)
      answer.on("error", () => outgoing.destroy())
    })
    sent.on("error", () => outgoing.destroy())
    outgoing.on("close", () => sent.destroy())
    sent.end(body)
  })
  const made: Between = { url, streams: 0, holdsBack: false }
  return made
}
