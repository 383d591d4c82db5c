import { describe, expect, test } from "vitest"

import { OWN_CAUSES } from "../../../src/core/refresh/causes.ts"
import { describeStage, reasonOf, type StageStatus } from "../../../src/core/status/describe.ts"
import { stageTexts } from "../../../src/core/status/texts.ts"
import { STAGES, laptopStatus } from "../refresh/fixtures.ts"

test("an application's texts from an earlier release are completed with later ones in English", () => {
  const { restart_needed: _, ...details } = stageTexts("zh-Hans").details
  const own = { ...stageTexts("zh-Hans"), details }

  const { detail, title } = describeStage(laptopStatus("connecting", "restart_needed"), own)

  expect(detail).toBe("quorate was updated while this application was running")
  expect(title).toBe(stageTexts("zh-Hans").titles.connecting)
})

test.each([
  ["laptop desk? phone?", "desk or phone"],
  ["*laptop desk? *phone?", "desk"],
  ["*laptop desk? phone? studio?", "desk and phone"],
  ["laptop desk phone? studio? server?", "phone or studio or server"],
  // The only voter sleeps, and its connection still looks open.
  ["*laptop desk", "another device of this login"],
  // The last device to quit has taken the only vote, which this one doesn't know.
  ["laptop desk studio?", "studio"],
])("the last stage of %s names the devices that restore the quorum: %s", (devices, names) => {
  // A star marks a learner, and a question mark an unreachable device.
  const members = devices.split(" ").map((device, at) => ({
    id: device,
    name: device.replaceAll(/\W/g, ""),
    role: device.startsWith("*") ? ("learner" as const) : ("voter" as const),
    connected: !device.endsWith("?"),
    self: at === 0,
  }))
  const status = { ...laptopStatus("connecting", "no_quorum"), members, standby: "needed" }

  expect(describeStage(status).title).toBe(`Log in on this device to continue, or open ${names}`)
  expect(describeStage({ ...status, standby: undefined }).action).toBe(
    `Open ${names}, or check the network and the firewall.`,
  )
})

test("no sentence has an empty device name, even in a status that lists no other device", () => {
  const marked = JSON.parse(JSON.stringify(stageTexts()).replaceAll("{device}", "<{device}>"))
  const alone = (stage: StageStatus["stage"], cause: string) => ({
    ...laptopStatus(stage, cause),
    members: [],
  })

  const texts = Object.values(OWN_CAUSES)
    .flat()
    .flatMap((cause) => [alone("connecting", cause), alone("relogin", cause)])
    .map((status) => JSON.stringify(describeStage(status, marked)))

  expect(texts.filter((text) => text.includes("<another device")).length).toBeGreaterThan(0)
  expect(texts.filter((text) => text.includes("<>"))).toEqual([])
})

describe("the texts of a stage", () => {
  test.each<[StageStatus, string]>([
    [laptopStatus("connecting", "no_quorum"), "Connecting..."],
    [laptopStatus("relogin", "invalid_grant"), "Log in again to restore the service"],
    [
      laptopStatus("relogin", "stuck", ["desk"]),
      "Log in again to restore the service, or open desk",
    ],
    [
      laptopStatus("relogin", "stuck", ["desk", "phone"]),
      "Log in again to restore the service, or open desk or phone",
    ],
    // It doesn't help to open this device, since it is open already.
    [laptopStatus("relogin", "stuck", ["laptop"]), "Log in again to restore the service"],
    [laptopStatus("relogin", "stuck"), "Log in again to restore the service"],
    [laptopStatus("relogin", "never_logged_in"), "Log in to begin"],
    // No device can help if the login is known to have ended.
    [laptopStatus("relogin", "invalid_grant", ["desk"]), "Log in again to restore the service"],
  ])("the status %j has the title: %s", (status, title) => {
    expect(describeStage(status).title).toBe(title)
  })

  test("the stages ready, refreshing and retrying are silent and suggest no action", () => {
    const silent = STAGES.filter((stage) => describeStage(laptopStatus(stage, "no_quorum")).silent)

    expect(silent).toEqual(["ready", "refreshing", "retrying"])
    for (const stage of silent)
      expect(describeStage(laptopStatus(stage, "no_quorum")).action).toBeNull()
    expect(describeStage(laptopStatus("ready", null))).toMatchObject({
      silent: true,
      title: "Ready",
      detail: null,
      action: null,
    })
  })

  test.each(["in_doubt", "spent_elsewhere", "holder_away"])(
    "the cause %s names the device that may have the pair before a login is asked for",
    (cause) => {
      const named = describeStage(laptopStatus("connecting", cause, ["desk"]))

      expect(named).toMatchObject({ title: "Connecting...", action: "Open desk." })
      expect(describeStage(laptopStatus("connecting", cause)).action).toBeNull()
    },
  )

  test("an outdated device is named, whether or not it is connected", () => {
    const status = laptopStatus("connecting", "outdated_member")
    const [desk] = status.members.filter(({ name }) => name === "desk")

    expect(describeStage({ ...status, outdated: [desk!.id] }).action).toBe(
      "Update quorate on desk.",
    )
  })

  test("a device that is connected is not suggested to be opened", () => {
    const status = laptopStatus("relogin", "stuck", ["desk"])
    const members = status.members.map((one) => ({ ...one, connected: true }))

    expect(describeStage({ ...status, members }).title).toBe("Log in again to restore the service")
  })

  test("a device that may not log in names those on which the user can", () => {
    const limited = (cause: string, suspects: readonly string[] = []): StageStatus => {
      const status = laptopStatus("relogin", cause, suspects)
      const members = status.members.map((one) =>
        one.self ? { ...one, capability: "owner-only" as const } : one,
      )
      return { ...status, members }
    }

    expect(describeStage(limited("invalid_grant")).action).toBe("Log in on desk or phone.")
    expect(describeStage(limited("stuck", ["desk"])).action).toBe("Open desk.")
    expect(describeStage(limited("removed")).action).not.toMatch(/desk/)
    expect(describeStage(laptopStatus("relogin", "invalid_grant")).action).toBe("Log in.")
  })

  test("the status suggests no device where opening one does not help", () => {
    expect(describeStage(laptopStatus("connecting", "ECONNREFUSED", ["desk"])).action).not.toMatch(
      /desk/,
    )
  })

  test.each([
    ["invalid_grant", "relogin", "login_ended"],
    ["http_400", "relogin", "login_ended"],
    ["http_400", "connecting", "unclear_refusal"],
    ["http_200", "connecting", "unclear_refusal"],
    ["http_404", "connecting", "not_there"],
    ["http_407", "connecting", "proxy"],
    ["http_511", "connecting", "misunderstood"],
    ["http_302", "connecting", "redirected"],
    ["invalid_client", "connecting", "client_refused"],
    ["http_429", "connecting", "busy"],
    ["http_503", "connecting", "busy"],
    ["http_409", "connecting", "conflict"],
    ["http_499", "connecting", "unclear_refusal"],
    ["http_500", "connecting", "server_failed"],
    ["http_502", "connecting", "server_failed"],
    ["http_199", "connecting", "misunderstood"],
    ["http_4000", "connecting", "other"],
    ["a_http_400", "connecting", "other"],
    ["slow_down", "connecting", "busy"],
    ["temporarily_unavailable", "connecting", "busy"],
    ["concurrent_refresh", "connecting", "conflict"],
    ["server_error", "connecting", "server_failed"],
    ["use_dpop_nonce", "connecting", "proof_needed"],
    ["invalid_target", "connecting", "target_refused"],
    ["unauthorized_client", "connecting", "grant_refused"],
    ["invalid_scope", "connecting", "request_refused"],
    ["invalid_grant", "connecting", "login_ended"],
    ["EHOSTUNREACH", "connecting", "unreachable"],
    ["EAI_AGAIN", "connecting", "unreachable"],
    ["EAI_AGAIN_", "connecting", "other"],
    ["E", "connecting", "other"],
    ["AN_EPIPE", "connecting", "other"],
    ["EPIPE2", "connecting", "other"],
    ["CERT_HAS_EXPIRED", "connecting", "insecure"],
    ["SELF_SIGNED_CERT_IN_CHAIN", "connecting", "untrusted"],
    ["DEPTH_ZERO_SELF_SIGNED_CERT", "connecting", "untrusted"],
    ["ERR_TLS_CERT_ALTNAME_INVALID", "connecting", "other_host"],
    ["HOSTNAME_MISMATCH", "connecting", "other_host"],
    ["EPROTO", "connecting", "insecure"],
    ["ERR_SSL_WRONG_VERSION_NUMBER", "connecting", "insecure"],
    ["NO_CERT", "connecting", "other"],
    ["constructor", "connecting", "other"],
  ] as const)("the cause %s in the stage %s has the text of %s", (cause, stage, reason) => {
    expect(reasonOf(stage, cause)).toBe(reason)
  })

  test.each([
    ["starting", "starting"],
    ["false_state", "false_state"],
    ["not_initialized", "never_logged_in"],
    ["logged_out", "logged_out"],
    ["stuck", "stuck"],
    ["no_quorum", "no_quorum"],
    ["courier_died", "in_doubt"],
    ["spent_elsewhere", "spent_elsewhere"],
    ["holder_away", "holder_away"],
    ["slow_answer", "slow_answer"],
    ["no_full_member", "no_full_member"],
    ["earlier_request", "earlier_request"],
    ["idle", "idle"],
    ["CLAIM_FAILED", "store_failed"],
    ["timeout", "host_lost"],
    ["host_busy", "host_silent"],
    ["host_version", "host_version"],
    ["wrong_identity", "wrong_identity"],
    ["TIMEOUT", "unreachable"],
    ["captive_portal", "misunderstood"],
    ["BODY_TOO_LARGE", "misunderstood"],
    ["client_refused", "client_refused"],
    ["INSECURE_URL", "settings"],
    ["discovery_failed", "not_prepared"],
    ["found_unsent", "not_sent"],
    ["transient", "transient"],
  ] as const)("the cause %s has the text of %s in every stage", (cause, reason) => {
    expect(STAGES.map((stage) => reasonOf(stage, cause))).toEqual(STAGES.map(() => reason))
  })

  test("an unknown cause is quoted, and cannot forge a line", () => {
    expect(describeStage(laptopStatus("connecting", "new_cause")).detail).toBe(
      "the cause is new_cause",
    )
    expect(describeStage(laptopStatus("connecting", "x\n\u001B[2Jy")).detail).toBe(
      "the cause is x???2Jy",
    )
    const long = "a".repeat(99)
    expect(describeStage(laptopStatus("connecting", long)).detail).toBe(
      `the cause is ${"a".repeat(64)}`,
    )
  })
})

test("an application can replace some texts and keep the others", () => {
  const texts = stageTexts("zh-Hans", {
    titles: { connecting: "稍候" },
    details: { no_quorum: "等其他设备" },
    actions: { no_quorum: null },
    or: "、",
  })

  expect(describeStage(laptopStatus("connecting", "no_quorum"), texts)).toMatchObject({
    silent: false,
    title: "稍候",
    detail: "等其他设备",
    action: null,
  })
  expect(describeStage(laptopStatus("relogin", "stuck", ["desk", "phone"]), texts).title).toBe(
    "请重新登录以恢复服务，或打开 desk、phone",
  )
})

test("an application that can never connect again doesn't say that it is connecting", () => {
  const { title } = describeStage(laptopStatus("connecting", "app_outdated"))
  expect(title).toBe("This application needs an update")
})

test.for([undefined, "write"])(
  "while the token works, the advice names an unusable storage before the scope %s",
  (missingScope) => {
    const ending = { storageWitness: "not_found", since: 0, stopsAt: 60_000, missingScope }
    const { advice, silent } = describeStage({ ...laptopStatus("ready", "no_quorum"), ...ending })
    expect([silent, advice?.code]).toEqual([true, "fix-storage"])
  },
)
