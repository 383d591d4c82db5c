/**
 * Small versions of `Headers` and `Response`, with only what this package and oauth4webapi need to
 * talk to an authorization server. The build puts them in the place of Node's own
 * (`scripts/bundle.ts`), which load all of `fetch`. With those, "`quorate token` when it refreshes"
 * takes 31 % more processor time (`npm run bench -- start`).
 */

type Pairs = Iterable<readonly [string, string]> | Readonly<Record<string, string>>

const isIterable = (pairs: Pairs): pairs is Iterable<readonly [string, string]> =>
  Symbol.iterator in pairs

class SmallHeaders {
  readonly #values = new Map<string, string>()

  constructor(from: Pairs = {}) {
    for (const [name, value] of isIterable(from) ? from : Object.entries(from))
      this.append(name, value)
  }

  get(name: string): string | null {
    return this.#values.get(name.toLowerCase()) ?? null
  }

  has(name: string): boolean {
    return this.#values.has(name.toLowerCase())
  }

  /** @throws TypeError if an HTTP message may not contain this header. */
  set(name: string, value: string): void {
    const text = String(value).replace(/^[\t\n\r ]+|[\t\n\r ]+$/g, "")
    if (!/^[!#$%&'*+.^`|~\w-]+$/.test(name) || /[\0\n\r]|[^\0-\xff]/.test(text))
      throw new TypeError("this header cannot be sent")
    this.#values.set(name.toLowerCase(), text)
  }

  append(name: string, value: string): void {
    const before = this.get(name)
    this.set(name, value)
    if (before !== null) this.set(name, `${before}, ${this.get(name)}`)
  }

  delete(name: string): void {
    this.#values.delete(name.toLowerCase())
  }

  entries(): IterableIterator<[string, string]> {
    return [...this.#values].toSorted(([a], [b]) => (a < b ? -1 : 1)).values()
  }

  [Symbol.iterator](): IterableIterator<[string, string]> {
    return this.entries()
  }

  get [Symbol.toStringTag](): string {
    return "Headers"
  }
}

interface ResponseAbout {
  readonly headers?: Pairs
  readonly status?: number
}

class SmallResponse {
  readonly status: number
  readonly headers: SmallHeaders
  readonly #bytes: Uint8Array | null
  #isRead = false

  /** @throws RangeError if no response can have this status. */
  constructor(
    body: string | Uint8Array | null = null,
    { headers, status = 200 }: ResponseAbout = {},
  ) {
    if (status < 200 || status > 599)
      throw new RangeError("this is not a valid HTTP response status")
    this.#bytes = typeof body === "string" ? Buffer.from(body) : body
    this.headers = new SmallHeaders(headers)
    this.status = status
  }

  get ok(): boolean {
    return this.status < 300
  }

  get bodyUsed(): boolean {
    return this.#isRead && this.#bytes !== null
  }

  /** @throws TypeError if the body was read already. */
  clone(): SmallResponse {
    this.#refuseSecond()
    return new SmallResponse(this.#bytes, this)
  }

  /** @throws TypeError the second time, like the other functions that read the body. */
  async arrayBuffer(): Promise<ArrayBuffer> {
    this.#refuseSecond()
    this.#isRead = true
    return new Uint8Array(this.#bytes ?? []).buffer
  }

  async text(): Promise<string> {
    return new TextDecoder().decode(await this.arrayBuffer())
  }

  async json(): Promise<unknown> {
    return JSON.parse(await this.text())
  }

  get [Symbol.toStringTag](): string {
    return "Response"
  }

  #refuseSecond(): void {
    if (this.bodyUsed) throw new TypeError("the body was read already")
  }
}

export { SmallHeaders as Headers, SmallResponse as Response }
