/**
 * The sentences about whose login it is, which device takes over when this one closes, and what a
 * power failure would do. `if-closed.ts` decides what will happen, and this file which sentence
 * describes it.
 */

import { fill } from "./fill.ts"
import type { Capability, MemberId } from "../refresh/types.ts"
import type { OutlookCause } from "./if-closed.ts"
import type { Language } from "./texts.ts"

/** The part of a status that describes the outlook. Any `ClusterStatus` fits. */
export interface OutlookStatus {
  readonly ifClosed?:
    | {
        readonly successors: readonly MemberId[]
        readonly cause: string | null
        readonly from: number | null
      }
    | undefined
  readonly irreplaceable?: readonly MemberId[] | undefined
  readonly members: readonly {
    readonly id: MemberId
    readonly name: string
    readonly connected: boolean
    readonly self: boolean
    readonly capability: Capability
  }[]
}

export interface OutlookDescription {
  /** What happens if this device closes now. Null if it is unknown. */
  readonly closes: string | null
  /** What happens if a device loses power. Null if nothing happens. */
  readonly vanishes: string | null
}

const EN = {
  sentences: {
    whose: "{account} at {server}",
    nameless: "Login at {server}",
    successors: "If {self} closes now, {devices} takes over.",
    afterHandOver: "If quorate quits on {self} now, {devices} takes over.",
    mayBeCutOff:
      "If quorate quits on {self} now, {devices} can take over. A sleep may leave no time for that, and tokens then can't be refreshed until {self} is back.",
    absentSuccessors: "If {self} closes now, {devices} can continue with the storage witness.",
    later:
      "If {self} closes now, no device can take over until {time}. After that, {devices} takes over.",
    soon: "If {self} closes now, {devices} can't take over yet. Wait a moment.",
    noSuccessor: "If {self} closes now, no device can take over",
    vanishes: "If {devices} loses power or its network, refreshes stop until it is back.",
    or: " or ",
    anotherDevice: "another device",
  },
  /** The end of the sentence `noSuccessor`, for each cause. */
  causes: {
    alone: ": it is the only one.",
    away: ", because no other device is connected.",
    command: ", because no program keeps running on {devices}.",
    reader: ", because no other device may refresh.",
    in_doubt: ", because it is unknown whether the last refresh worked.",
    no_quorum: ", because too few devices are connected.",
  } satisfies Readonly<
    Record<Exclude<OutlookCause, "behind" | "no_signal" | "refreshing">, string>
  >,
}

type OutlookTexts = typeof EN

const ZH: OutlookTexts = {
  sentences: {
    whose: "{account}（{server}）",
    nameless: "{server} 上的登录",
    successors: "如果{self}现在关闭，{devices} 会接手。",
    afterHandOver: "如果{self}上的 quorate 现在退出，{devices} 会接手。",
    mayBeCutOff:
      "如果{self}上的 quorate 现在退出，{devices} 可以接手。进入睡眠时可能来不及交接，那样在{self}恢复之前令牌无法续期。",
    absentSuccessors: "如果{self}现在关闭，{devices} 可以借助存储见证节点继续。",
    later: "如果{self}现在关闭，还没有设备会接手。{time} 以后 {devices} 会接手。",
    soon: "如果{self}现在关闭，{devices} 还不能接手，但很快就可以。",
    noSuccessor: "如果{self}现在关闭，没有设备会接手",
    vanishes: "如果{devices}突然断电或断网，在它恢复之前令牌无法续期。",
    or: " 或 ",
    anotherDevice: "另一台设备",
  },
  causes: {
    alone: "：它是唯一的设备。",
    away: "：没有连接其他设备。",
    command: "：{devices} 上没有持续运行的程序。",
    reader: "：其他设备无权刷新。",
    in_doubt: "：上次刷新尚无定论。",
    no_quorum: "：在线的设备太少。",
  },
}

const TEXTS: Readonly<Record<Language, OutlookTexts>> = { en: EN, "zh-Hans": ZH }

export interface OutlookFormatOptions {
  readonly language: Language
  /**
   * The name of this device for the reader of the sentence: "this laptop", or the device's name.
   */
  readonly self: string
  readonly time: (ms: number) => string
}

export function describeOutlook(
  status: OutlookStatus,
  look: OutlookFormatOptions,
): OutlookDescription {
  const { ifClosed, irreplaceable = [], members } = status
  if (ifClosed === undefined) return { closes: null, vanishes: null }
  const { causes, sentences } = TEXTS[look.language]
  const { cause, from, successors } = ifClosed
  const named = (ids: readonly MemberId[]): string =>
    members
      .filter(({ id }) => ids.includes(id))
      .map(({ name, self }) => (self ? look.self : name))
      .join(sentences.or) || sentences.anotherDevice
  const others = members.filter(({ capability, self }) => !self && capability === "full")
  const present = others.filter(({ connected }) => connected).map(({ id }) => id)
  // With a storage witness, a successor needn't be connected.
  const candidates = present.length > 0 ? present : others.map(({ id }) => id)
  const time = from === null ? "" : look.time(from)
  const about = (text: string, ids: readonly MemberId[]): string =>
    fill(text, { self: look.self, devices: named(ids), time })
  // If no device carries on anyway, a power failure changes nothing.
  const atRisk = successors.length === 0 ? [] : irreplaceable
  const isAnyAbsent = successors.some((id) => !present.includes(id))
  // Only an orderly exit is sure to leave time for a hand-over.
  const needsHandOver = members.some(({ id, self }) => self && irreplaceable.includes(id))
  const usual = needsHandOver ? sentences.afterHandOver : sentences.successors
  return {
    closes:
      cause === null
        ? about(isAnyAbsent ? sentences.absentSuccessors : usual, successors)
        : about(sentenceOf(cause, from !== null, { causes, sentences }), candidates),
    vanishes: atRisk.length === 0 ? null : about(sentences.vanishes, atRisk),
  }
}

/**
 * Returns the sentence for a cause. A newer primary process may send causes that this program
 * doesn't know.
 */
function sentenceOf(cause: string, isDated: boolean, { causes, sentences }: OutlookTexts): string {
  if (isDated) return sentences.later
  if (cause === "no_signal") return sentences.mayBeCutOff
  if (cause === "behind" || cause === "refreshing") return sentences.soon
  const why = Object.entries(causes).find(([name]) => name === cause)?.[1]
  return `${sentences.noSuccessor}${why ?? "."}`
}

/**
 * Returns a text such as `ada@example.com at login.example`. Returns null if an older program runs
 * the member and doesn't send this.
 */
export function describeLogin(
  {
    account,
    server,
  }: { readonly account?: string | undefined; readonly server?: string | undefined },
  language: Language,
): string | null {
  if (server === undefined) return account ?? null
  const place = /^https?:\/\/([^/?#]+)/.exec(server)?.[1] ?? server
  const { nameless, whose } = TEXTS[language].sentences
  return fill(account === undefined ? nameless : whose, { account: account ?? "", server: place })
}
