/** Passes events to its listeners. All coordinators build on it. */
export class Announcer<Event> {
  readonly #listeners = new Set<(event: Event) => void>()

  get isHeard(): boolean {
    return this.#listeners.size > 0
  }

  subscribe(listener: (event: Event) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  protected emit(event: Event): void {
    for (const listener of this.#listeners) listener(event)
  }
}

/** Tells its listeners that something may have changed. They look for themselves. */
export class ChangeNotifier extends Announcer<void> {
  readonly notify = (): void => this.emit()
}
