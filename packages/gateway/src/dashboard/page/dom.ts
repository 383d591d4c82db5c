/**
 * The few changes that every part of the page makes to the document. Names and other texts are
 * always inserted as text, because they may contain markup. Nothing is written that is there
 * already, because the browser lays out whatever is written.
 */

/** @throws TypeError if the page and its program have different versions. */
export function byId<T extends Element = HTMLElement>(id: string): T {
  const element = document.querySelector<T>(`#${id}`)
  if (element === null) throw new TypeError(`the page has no #${id}`)
  return element
}

export function make<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attributes: Readonly<Record<string, string>> = {},
  ...children: readonly (Node | string)[]
): HTMLElementTagNameMap[K] {
  const made = document.createElement(tag)
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value)
  made.append(...children)
  return made
}

export function write(node: Node, text: string): void {
  if (node.textContent !== text) node.textContent = text
}

export function setAttributeIfChanged(node: Element, name: string, value: string | number): void {
  const text = String(value)
  if (node.getAttribute(name) !== text) node.setAttribute(name, text)
}

/** Keeps one part of the page for each item while the item is there. */
export class ElementList<T, P extends { readonly root: Element }> {
  readonly #parent: Element
  readonly #make: (item: T) => P
  readonly #parts = new Map<string, P>()

  constructor(parent: Element, makeOne: (item: T) => P) {
    this.#parent = parent
    this.#make = makeOne
  }

  /**
   * Shows these items in this order.
   *
   * @param keyOf distinguishes the items.
   */
  show(items: readonly T[], keyOf: (item: T) => string, writeTo: (part: P, item: T) => void): void {
    const keys = new Set(items.map(keyOf))
    for (const [key, { root }] of this.#parts) {
      if (keys.has(key)) continue
      root.remove()
      this.#parts.delete(key)
    }
    let next = this.#parent.firstElementChild
    for (const item of items) {
      const part = this.#parts.get(keyOf(item)) ?? this.#make(item)
      this.#parts.set(keyOf(item), part)
      writeTo(part, item)
      if (part.root === next) next = next.nextElementSibling
      else this.#parent.insertBefore(part.root, next)
    }
  }
}
