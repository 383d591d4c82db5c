import { expect, test } from "vitest"

import { hasHiddenPart, shownIfUrl, shownUrl } from "../../../src/core/base/shown-url.ts"

test.for([
  ["https://host.example/path?key=secret#part", "https://host.example/path?..."],
  ["https://host.example:8443?mail=a@b&key=secret", "https://..."],
  ["https://[::1]:8443/a@b?key=secret", "https://...@b?..."],
  ["https://secret@host.example/path", "https://...@host.example/path"],
  ["https://:secret@host.example/path?secret", "https://...@host.example/path?..."],
  ["https://me:sec@ret@host.example", "https://...@host.example"],
  ["https://me:sec#ret@host.example", "https://...@host.example"],
  ["https://me:sec/ret@host.example/path", "https://...@host.example/path"],
  ["https://me:se@c/ret@host.example/path", "https://...@host.example/path"],
  ["https://me@corp.example:sec/ret@host.example/path", "https://...@host.example/path"],
  ["https://me:/secret@host.example", "https://...@host.example"],
  ["https://me:71/secret@host.example", "https://...@host.example"],
  ["https://sec/ret/@host.example", "https://...@host.example"],
  ["https://secret@host.example:8443/@scope", "https://...@scope"],
  ["https://me:sec?ret@host.example/path", "https://..."],
  ["me:secret@host.example/path?secret", "...@host.example/path?..."],
] as const)("%s is shown as %s", ([url, shown]) => {
  expect(shownUrl(url)).toBe(shown)
  expect(shownUrl(shown)).toBe(shown)
  expect(hasHiddenPart(url)).toBe(false)
  expect(hasHiddenPart(shown)).toBe(true)
})

test.for(["https://host.example:8443/scope/server", "http://[::1]/mcp", "urn:example:api"])(
  "%s is shown whole",
  (url) => expect(shownUrl(url)).toBe(url),
)

test("a name that isn't a URL is shown whole", () => {
  expect(shownIfUrl("ada@example.com")).toBe("ada@example.com")
})
