import { expect, test } from "vitest"

import description from "../../../packages/gateway/src/openapi.json" with { type: "json" }
import {
  MEMBER_NAMES,
  STATUS_NAMES,
  INITIAL_CLUSTER_STATUS,
  TIME_FIELD_NAMES,
} from "../../../src/io/wire/status-fields.ts"

const { Member, Status } = description.components.schemas

/** These fields are for programs on the same machine. */
const UNSENT = ["inDoubtSince", "lastResponse", "clockOffsetMs", "invitedBy", "knowsOnly"]
const jsonName = (name: string): string =>
  name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)

test("the gateway's description has every field of the status, and no other", () => {
  const sent = STATUS_NAMES.filter((name) => !UNSENT.includes(name)).map(jsonName)

  expect(Object.keys(Status.properties).toSorted()).toEqual(sent.toSorted())
})

test("the gateway's description has every field of a member, and no other", () => {
  const sent = MEMBER_NAMES.filter((name) => !UNSENT.includes(name)).map(jsonName)

  expect(Object.keys(Member.properties).toSorted()).toEqual(sent.toSorted())
})

test("the times in a status are whole seconds in the gateway's description", () => {
  const properties: Readonly<Record<string, object>> = {
    ...Member.properties,
    ...Status.properties.if_closed.properties,
    ...Status.properties,
  }

  for (const name of [...TIME_FIELD_NAMES].filter((time) => !UNSENT.includes(time)))
    expect(JSON.stringify(properties[jsonName(name)]), name).toContain('"integer"')
})

test("a status that has not arrived yet has every field that may not be absent", () => {
  expect(INITIAL_CLUSTER_STATUS).toMatchObject({
    stage: "connecting",
    leader: null,
    members: [],
    epoch: 0,
  })
  expect(INITIAL_CLUSTER_STATUS).not.toHaveProperty("ifClosed")
})
