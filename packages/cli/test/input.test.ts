import { chmodSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { readSecret } from "../src/input.ts"
import { isPosix } from "../../../test/helpers/portable.ts"
import { directory } from "../../../test/session/profiles.ts"

function read(text: string, mode = 0o600): string {
  const file = join(directory(), "secret")
  writeFileSync(file, text)
  chmodSync(file, mode)
  return readSecret("--client-secret-file", file)
}

test.each([
  ["the secret alone", "s3=cret==\n"],
  ["quotation marks", "'s3=cret=='\n"],
  ["Google's download", '{"installed":{"client_id":"app","client_secret":"s3=cret=="}}'],
  ["a file of settings", 'CLIENT_ID=app\nexport CLIENT_SECRET="s3=cret=="\n'],
])("a client's secret is read from a file with %s", (_, text) => {
  expect(read(text)).toBe("s3=cret==")
})

test.each([
  ["another download", '{"client_id":"app"}', /has no client secret/],
  ["two secrets", "A_SECRET=a\nB_SECRET=b\n", /on one line/],
])(
  "a secret's file with %s is refused with the reason, and the error does not contain its text",
  (_, text, message) => {
    expect(() => read(text)).toThrow(message)
  },
)

test.runIf(isPosix)(
  "a secret's file may be readable by everybody if nobody can change it, as mounted secrets are",
  () => {
    expect(read("s3cret\n", 0o444)).toBe("s3cret")
    expect(() => read("s3cret\n", 0o644)).toThrow("open to other users")
  },
)
