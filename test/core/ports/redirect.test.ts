import { expect, test } from "vitest"

import { isSameRedirectUri } from "../../../src/core/ports/redirect.ts"

test.each([
  ["http://127.0.0.1:8400/done?code=a&state=b", true],
  ["https://127.0.0.1:8400/done", false],
  ["http://127.0.0.1:8401/done", false],
  ["http://127.0.0.1:8400/done/more", false],
])("%s is the registered redirect URI: %s", (url, expected) => {
  expect(isSameRedirectUri(new URL(url), new URL("http://127.0.0.1:8400/done"))).toBe(expected)
})
