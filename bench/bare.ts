/** Measures a refresh without a cluster. The other measurements are compared with it. */

import { request } from "node:http"

/** A client that refreshes by itself, without a cluster: it shows what the request alone costs. */
export class ClientWithoutCluster {
  readonly tokenUrl: string
  readonly clientId: string
  #refreshToken: string

  constructor(tokenUrl: string, clientId: string, refreshToken: string) {
    this.tokenUrl = tokenUrl
    this.clientId = clientId
    this.#refreshToken = refreshToken
  }

  /** The refresh token of the last refresh. */
  get refreshToken(): string {
    return this.#refreshToken
  }

  /**
   * Refreshes over a new connection, as a refresh worker does. @returns how long that took, in ms.
   */
  async refresh(): Promise<number> {
    const startedAt = performance.now()
    const body = new URLSearchParams({
      grant_type: "refresh_token",
      refresh_token: this.#refreshToken,
      client_id: this.clientId,
    }).toString()
    const headers = {
      "content-type": "application/x-www-form-urlencoded",
      "content-length": Buffer.byteLength(body),
    }
    const text = await new Promise<string>((resolve, reject) => {
      const post = request(this.tokenUrl, { method: "POST", agent: false, headers }, (response) => {
        let told = ""
        response.setEncoding("utf8").on("data", (part: string) => (told += part))
        response.on("end", () => resolve(told)).on("error", reject)
      })
      post.on("error", reject).end(body)
    })
    const tokens = JSON.parse(text) as { readonly refresh_token?: string }
    if (tokens.refresh_token === undefined) throw new Error("the bare refresh was refused")
    this.#refreshToken = tokens.refresh_token
    return performance.now() - startedAt
  }
}
