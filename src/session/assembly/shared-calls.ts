/** Makes a double click harmless: a call that equals a running one gets that one's result. */
export class SharedCalls {
  readonly #running = new Map<string, Promise<unknown>>()

  /** @param call the name of the call and its arguments, which must fit into JSON. */
  share<T>(call: readonly unknown[], start: () => Promise<T>): Promise<T> {
    const key = JSON.stringify(call)
    const running = this.#running.get(key) ?? start().finally(() => this.#running.delete(key))
    this.#running.set(key, running)
    return running as Promise<T>
  }
}
