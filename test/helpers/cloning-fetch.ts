import { onTestFinished, vi } from "vitest"

/** Until the test ends, the global `fetch` keeps an unread copy of each response, as msw 2 does. */
export function cloneEachResponse(): void {
  const original = globalThis.fetch
  const copies: Response[] = []
  const wrapper = vi.spyOn(globalThis, "fetch").mockImplementation(async (...call) => {
    const response = await original(...call)
    copies.push(response.clone())
    return response
  })
  onTestFinished(() => wrapper.mockRestore())
}
