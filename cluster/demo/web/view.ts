/** Turns the model into what the page shows about the cluster: its headline, picture and table. */

import type {
  Language,
  Stage,
  StageDisplayText,
} from "../../../packages/gateway/src/dashboard/page/picture.ts"
import type { MemberReport } from "../../harness/protocol.ts"
import type { Model, ModelMember } from "./model.ts"
import { obstacleTo } from "./orders.ts"
import { textOf } from "./page/words.ts"
import type { DemoMember, DemoPicture, Situation } from "./picture.ts"

type View = Omit<
  DemoPicture,
  "busy" | "failure" | "format" | "log" | "refreshes" | "server" | "story" | "unavailable"
>

/** The stage whose colour each situation has. */
const STAGES: Readonly<Record<Situation, Stage>> = {
  ready: "ready",
  refreshing: "refreshing",
  idle: "refreshing",
  electing: "refreshing",
  starting: "connecting",
  offline: "retrying",
  blocked: "retrying",
  doubt: "retrying",
  held: "retrying",
  lost: "connecting",
  down: "connecting",
  ended: "relogin",
}

export function viewOf(model: Model): View {
  const { focus, hasQuorum, holder, isOnStandby, leader, members, raft, situation, step } = model
  return {
    demo: true,
    situation,
    step,
    raft,
    stage: STAGES[situation],
    said: { en: headlineOf(model, "en"), zh: headlineOf(model, "zh") },
    epoch: focus?.shared.epoch ?? 0,
    generation: focus?.shared.generation ?? 0,
    isOnStandby,
    life:
      model.expiresAtMs === null
        ? null
        : { fromMs: model.tokenSinceMs, untilMs: model.expiresAtMs },
    quorum: hasQuorum,
    leader,
    holder,
    members: members.map((member) => viewOfMember(member, model)),
    links: members.flatMap(({ name, seen }) =>
      (seen?.peers ?? []).filter((peer) => name < peer).map((peer) => [name, peer] as const),
    ),
  }
}

function headlineOf(model: Model, language: Language): StageDisplayText {
  const { focus, holder, members, situation } = model
  const seconds = Math.ceil(model.pauseLeftMs / 1_000)
  const values = { ...model.raft, count: members.length, who: focus?.name ?? null, holder, seconds }
  const text = (word: string): string => textOf(language, word, values)
  return {
    title: text(`title.${situation}`),
    detail: text(`detail.${detailOf(model)}`),
    action: text(`advice.${adviceOf(model)}`),
  }
}

function detailOf({ hasValidToken, leader, situation, step }: Model): string {
  if (situation === "held" && leader === null) return "held-leaderless"
  if (step === "local" && !hasValidToken) return "local-expired"
  return step ?? situation
}

/** Advice names only buttons that work now. */
function adviceOf(model: Model): string {
  const { situation } = model
  if (situation === "ready" && obstacleTo({ do: "lose-quorum" }, model) !== null) return "down"
  if (situation !== "lost") return situation
  if (!model.isServerOnline) return "lost-offline"
  if (obstacleTo({ do: "restore" }, model) !== null) return "starting"
  return obstacleTo({ do: "standby" }, model) === null ? "lost" : "down"
}

function viewOfMember({ name, seen, state }: ModelMember, model: Model): DemoMember {
  const { configuration, focus, nowMs } = model
  const shared = focus === null ? null : (seen?.logins?.shared ?? null)
  const hasOldLogin = shared !== null && shared.epoch < (focus?.shared.epoch ?? 0)
  const isBehind = hasOldLogin || (shared?.generation ?? 0) < (focus?.shared.generation ?? 0)
  const stage = seen === null ? null : ownStage(name, seen, nowMs)
  const isOnStandby = seen?.standby === "active"
  return {
    id: name,
    name,
    self: false,
    role: null,
    ...(focus !== null && { isVoter: configuration.voters.includes(name) }),
    generation: hasOldLogin ? null : (shared?.generation ?? null),
    hasOldLogin,
    // Without a stage, the page compares the generations.
    stage: stage === "ready" && isBehind && !isOnStandby ? null : stage,
    isOnStandby,
    state,
  }
}

/**
 * A stage describes the login, so all members report `refreshing` during a refresh. In the row of
 * one member that would mean that it sends a request, which only the lock holder does. Null if the
 * member only waits for the holder's token.
 */
function ownStage(
  name: string,
  { expiresAtMs, holder, stage, standby }: MemberReport,
  nowMs: number,
): Stage | null {
  const isSending = stage === "refreshing" || stage === "retrying"
  if (!isSending || holder === name || standby === "active") return stage
  return (expiresAtMs ?? 0) > nowMs ? "ready" : null
}
