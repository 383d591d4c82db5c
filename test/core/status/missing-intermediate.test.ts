import { expect, test } from "vitest"

import { describeError } from "../../../src/core/status/describe-error.ts"
import { describeStage } from "../../../src/core/status/describe.ts"
import { stageTexts } from "../../../src/core/status/texts.ts"
import { hintForErrorCode } from "../../../src/io/oauth/metadata.ts"
import { laptopStatus } from "../refresh/fixtures.ts"

const CODE = "UNABLE_TO_VERIFY_LEAF_SIGNATURE"

test.each([
  ["en", "intermediate certificate"],
  ["zh-CN", "中间证书"],
])("in %s, a missing intermediate comes before the usual advice", (language, words) => {
  const texts = stageTexts(language)
  const ofFetch = new TypeError("fetch failed", {
    cause: Object.assign(new Error(), { code: CODE }),
  })

  for (const { action } of [
    describeStage(laptopStatus("connecting", CODE), texts),
    describeStage(laptopStatus("connecting", `${CODE}_elsewhere`), texts),
    describeError(ofFetch, texts),
  ]) {
    expect(action).toContain(words)
    expect(action).toContain(texts.actions.untrusted)
  }
})

test("a login names a missing intermediate, but not for a self-signed certificate", () => {
  expect(hintForErrorCode(CODE)).toContain("intermediate")
  expect(hintForErrorCode("DEPTH_ZERO_SELF_SIGNED_CERT")).toBe(stageTexts().actions.untrusted)
})

test("an application's own advice for an untrusted certificate stays", () => {
  const own = { actions: { untrusted: "Rufen Sie uns an." } }

  expect(describeStage(laptopStatus("connecting", CODE), own).action).toBe("Rufen Sie uns an.")
})
