import { expect, test } from "vitest"

import { capabilityOf } from "../src/commands/devices/invite.ts"

test("`invite` gives the new device all rights unless an option restricts them", () => {
  expect(capabilityOf({})).toBe("full")
  expect(capabilityOf({ reader: true })).toBe("owner-only")
  expect(capabilityOf({ witness: true })).toBe("witness")
  expect(() => capabilityOf({ reader: true, witness: true })).toThrow(/cannot be combined/)
})
