import { chmodSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { readFile, readInput, readSecret } from "../src/input.ts"
import { isPosix } from "../../../test/helpers/portable.ts"
import { directory } from "../../../test/session/profiles.ts"

function read(text: string, mode = 0o600): string {
  const file = join(directory(), "secret")
  writeFileSync(file, text)
  chmodSync(file, mode)
  return readSecret("--client-secret-file", file, "app")
}

test.each([
  ["the secret alone", "s3=cret==\n"],
  ["quotation marks", "'s3=cret=='\n"],
  ["Google's download", '{"installed":{"client_id":"app","client_secret":"s3=cret=="}}'],
  ["a comment", "CLIENT_ID=app\nCLIENT_SECRET=s3=cret== # expires in March"],
  ["a comment above the secret alone", "# the work account\ns3=cret==\n"],
  ["a banner", `${"/".repeat(100)}\nCLIENT_SECRET=s3=cret==`],
  ["YAML", "client_secret: s3=cret=="],
  ["PowerShell", '$env:CLIENT_SECRET = "s3=cret=="'],
  ["a label", "Client secret: s3=cret=="],
  ["a trailing comma", '{"installed": {"client_secret": "s3=cret=="},}'],
  ["a second secret", "SESSION_SECRET=other\nCLIENT_SECRET=s3=cret=="],
  ["a provider's prefix", "AUTH_SECRET=other\nAUTH_GITHUB_ID=app\nAUTH_GITHUB_SECRET=s3=cret=="],
  ["rclone's remotes", "[box]\nclient_secret = s3=cret==\n\n[s3]\nsecret_access_key = other"],
  ["a file of settings", 'CLIENT_ID=app\nexport CLIENT_SECRET="s3=cret=="\n'],
])("a client's secret is read from a file with %s", (_, text) => {
  expect(read(text)).toBe("s3=cret==")
})

test.each([
  ["another download", '{"client_id":"app"}', /has no client secret/],
  ["another secret", "CLIENT_ID=app\nSESSION_SECRET=a\n", /has no client secret/],
  ["another secret alone", "SESSION_SECRET=a", /has no client secret/],
  ["an empty secret", "CLIENT_SECRET=\n", /has no client secret/],
  ["two secrets", "A_CLIENT_SECRET=a\nB_CLIENT_SECRET=b\n", /line 1 and line 2/],
  ["a variable", "CLIENT_SECRET=$(pass show app)", /line 1 is only a placeholder/],
  ["broken JSON", '{"client_id": "app"\n"client_secret": "a"}', /line 2/],
])(
  "a secret's file with %s is rejected with the reason, and the error does not contain its text",
  (_, text, message) => {
    expect(() => read(text)).toThrow(message)
  },
)

test.runIf(isPosix)(
  "a secret's file may be readable by everybody if nobody can change it, as mounted secrets are",
  () => {
    expect(read("s3cret\n", 0o444)).toBe("s3cret")
    expect(() => read("s3cret\n", 0o644)).toThrow("accessible to other users")
  },
)

test("only an option that reads stdin advises it for a file that can't be read", async () => {
  const missing = join(directory(), "missing")
  const withoutStdin = expect.objectContaining({ hint: expect.not.stringContaining("stdin") })

  expect(() => readSecret("--client-secret-file", missing, "app")).toThrow(withoutStdin)
  expect(() => readFile("--header-file", missing)).toThrow(withoutStdin)
  await expect(readInput("--import", missing, new AbortController().signal)).rejects.toMatchObject({
    hint: "specify a file, or - for stdin",
  })
})
