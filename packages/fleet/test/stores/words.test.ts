import { expect, test } from "vitest"

import { messageOf } from "../../src/stores/errors.ts"
import { secretsOfUrl } from "../../src/stores/store-url.ts"

const RECORD = Buffer.alloc(90, "record")

test.each([
  ["redis://:right%20horse@db", "ERR right horse is wrong", "ERR *** is wrong"],
  ["redis://billing-user:x@db", "NOPERM User billing-user has none", "NOPERM User *** has none"],
  ["redis+sentinel://a:1,b:2/main?sentinelPassword=staple-battery", "staple-battery", "***"],
  ["http://a:1,http://root:right-horse@b:2", "right-horse", "***"],
  ["postgres://db/app?password=right-horse", 'invalid: "right-horse"', 'invalid: "***"'],
  [{}, "ERR unknown command 'AUTH', with args beginning with: 'pw'", "ERR unknown command 'AUTH'"],
  [{}, "OOM not allowed. script: afce2d96, on @user_script:6.", "OOM not allowed."],
  [{}, `no room for ${RECORD.toString("base64")} here`, "no room for ... here"],
  [{}, `no room for \\x${RECORD.toString("hex")} here`, "no room for \\... here"],
])("with the store %j, the words %j are shown without secrets", (store, words, shown) => {
  expect(messageOf(new Error(words), secretsOfUrl(store))).toBe(shown)
})
