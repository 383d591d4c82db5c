/**
 * All texts of the page, in English and Chinese. Decides which language is shown, and remembers the
 * user's choice.
 */

import type { Event, Language, Stage } from "./picture.ts"

/** Texts by their names. `{who}` and the like are replaced by values. */
type Words = Readonly<Record<string, string>>

const EN = {
  door: "Enter the gateway's secret",
  doorHow: "Open the address that the terminal shows, or type in what this command prints there:",
  secret: "Secret",
  enter: "Open",
  logIn: "Log in",
  cancel: "Cancel",
  place: "Open the login page",
  code: "with the code",
  cluster: "The login and its devices",
  members: "Devices",
  member: "Device",
  role: "Role",
  state: "State",
  voter: "voter",
  learner: "learner",
  vote: "V",
  voters: "V marks a voter. A refresh needs a majority of the voters, and learners don't count.",
  update: "Update quorate on {who}.",
  refreshes: "How long a new token took",
  story: "What happened",
  wrong: "This secret is wrong or was revoked, or this link was used already or has expired.",
  loading: "Loading...",
  away: "The gateway is not responding. Trying again...",
  old: "This page and the gateway have different versions. Reload the page.",
  failed: "That did not work: {why}",
  loginFailed: "The login failed at {time}. {why}",
  details: "Technical details",
  waitsFor: "Waiting for {who}, because too few devices can be reached to store the login.",
  busyPort:
    "Port {port} is in use, so this login uses a free port. If the server rejects that, stop the other program and log in again.",
  unanswered: "the gateway did not respond",
  noLink: "the server's login page is no web address",
  replaced: "Another login was begun, perhaps in another tab, so this one has ended.",
  restarted: "The gateway has restarted, so this login has ended. Please try again.",
  command: "To log in, run this on {who}:",
  clients: "Phones and other clients of this gateway: {names}",
  silent: "last heard {time}",
  observed: "seen by this gateway",
  valid: "token expires in",
  noToken: "no token",
  atRest: "idle",
  expired: "expired",
  nextUse: "refreshed on use",
  typical: "typical",
  longest: "longest",
  next: " The next attempt begins at {time}.",
  took: " in {time}",
  told: "Devices: {members}.",
  somebody: "a device",
  language: "中文",
  "state.up": "connected",
  "state.ready": "ready",
  "state.refreshing": "refreshing",
  "state.retrying": "retrying",
  "state.connecting": "connecting",
  "state.relogin": "login needed",
  "state.behind": "catching up",
  "state.away": "away",
  "state.standby": "standby login",
  "story.back": "{who} is connected.",
  "story.demoted": "{who} is no longer a voter.",
  "story.gone": "{who} is not connected any more.",
  "story.inherited": "{who} added a token from before a recovery.",
  "story.joined": "{who} joined.",
  "story.local": "{who} refreshed its standby login{took}.",
  "story.lost-quorum": "Too few voters can be reached.",
  "story.login": "Somebody logged in on {who}.",
  "story.logout": "A logout was recorded by {who}.",
  "story.promoted": "{who} became a voter.",
  "story.quorum": "Enough voters are connected.",
  "story.ready": "There is a valid token.",
  "story.recovered": "{who} continued without the other devices, which were lost.",
  "story.refreshed": "{who} fetched a new token{took}.",
  "story.rejected": "The server rejected the refresh token that {who} sent.",
  "story.removed": "{who} was removed.",
  "story.renounced": "{who} only votes from now on.",
  "story.revoked": "The login is no longer valid. Please log in again.",
  "story.stage": "There is no valid token at the moment.",
  "story.standby": "This device now has a standby login.",
} satisfies Words &
  Record<`state.${Stage | "up" | "away" | "behind" | "standby"}` | `story.${Event}`, string>

const ZH: typeof EN = {
  door: "请输入网关密钥",
  doorHow: "请打开终端中显示的地址，或输入此命令在终端中的输出：",
  secret: "密钥",
  enter: "查看",
  logIn: "登录",
  cancel: "取消",
  place: "打开登录页面",
  code: "，代码为",
  cluster: "登录及其设备",
  members: "设备",
  member: "设备",
  role: "角色",
  state: "状态",
  voter: "投票成员",
  learner: "学习者",
  vote: "票",
  voters: "“票”表示投票成员。刷新需要过半数的投票成员，学习者不计入。",
  update: "请在 {who} 上更新 quorate。",
  refreshes: "获取新令牌的耗时",
  story: "发生了什么",
  wrong: "此密钥有误或已被撤销，或者此链接已被使用或已过期。",
  loading: "正在加载…",
  away: "网关没有应答，正在重试…",
  old: "此页面与网关版本不同，请重新加载页面。",
  failed: "未能完成：{why}",
  loginFailed: "登录于 {time} 失败。{why}",
  details: "技术细节（英文）",
  waitsFor: "正在等待 {who}，因为可连接的设备太少，无法保存登录。",
  busyPort:
    "端口 {port} 已被占用，因此本次登录使用一个空闲端口。如果服务器拒绝，请停止占用端口的程序后重新登录。",
  unanswered: "网关没有应答",
  noLink: "服务器的登录页面不是网址",
  replaced: "另一次登录已经开始（可能在另一个标签页中），因此本次登录已结束。",
  restarted: "网关已重启，因此本次登录已结束。请重试。",
  command: "要登录，请在 {who} 上运行：",
  clients: "此网关的手机和其他客户端：{names}",
  silent: "最近通信 {time}",
  observed: "仅本网关观察到",
  valid: "令牌剩余",
  noToken: "无令牌",
  atRest: "空闲",
  expired: "已过期",
  nextUse: "使用时刷新",
  typical: "通常",
  longest: "最长",
  next: "下次尝试：{time}。",
  took: "，用时 {time}",
  told: "设备：{members}。",
  somebody: "一台设备",
  language: "English",
  "state.up": "已连接",
  "state.ready": "就绪",
  "state.refreshing": "正在刷新",
  "state.retrying": "正在重试",
  "state.connecting": "正在连接",
  "state.relogin": "需要登录",
  "state.behind": "正在同步",
  "state.away": "未连接",
  "state.standby": "备用登录",
  "story.back": "{who} 已连接。",
  "story.demoted": "{who} 不再是投票成员。",
  "story.gone": "{who} 已断开连接。",
  "story.inherited": "{who} 补入了恢复之前的令牌。",
  "story.joined": "{who} 已加入。",
  "story.local": "{who} 刷新了自己的备用登录{took}。",
  "story.lost-quorum": "可连接的投票成员太少。",
  "story.login": "有人在 {who} 上登录了。",
  "story.logout": "{who} 记录了一次退出登录。",
  "story.promoted": "{who} 成为投票成员。",
  "story.quorum": "已连接到足够多的投票成员。",
  "story.ready": "已有有效令牌。",
  "story.recovered": "其他设备已丢失，{who} 在没有它们的情况下继续运行。",
  "story.refreshed": "{who} 获取了新令牌{took}。",
  "story.rejected": "服务器拒绝了 {who} 发送的刷新令牌。",
  "story.removed": "{who} 已被移除。",
  "story.renounced": "{who} 从现在起只投票。",
  "story.revoked": "登录已失效，请重新登录。",
  "story.stage": "目前没有有效令牌。",
  "story.standby": "此设备现在有了备用登录。",
}

const ALL: Record<Language, Words> = { en: EN, zh: ZH }
const KEPT = "quorate.language"

let language: Language = chosen()

/** Returns the language that the user chose, or that of the browser. */
function chosen(): Language {
  const kept = localStorage.getItem(KEPT)
  if (kept === "en" || kept === "zh") return kept
  return navigator.language.toLowerCase().startsWith("zh") ? "zh" : "en"
}

export function currentLanguage(): Language {
  return language
}

/** Adds the texts of a page that shows more than this one. */
export function addTranslations(more: Readonly<Record<Language, Words>>): void {
  for (const each of ["en", "zh"] as const) ALL[each] = { ...ALL[each], ...more[each] }
}

/** Changes to the other language. */
export function toggleLanguage(): void {
  language = language === "en" ? "zh" : "en"
  localStorage.setItem(KEPT, language)
  translate()
}

/** Writes the page's own texts. */
export function translate(): void {
  document.documentElement.lang = language === "en" ? "en" : "zh-Hans"
  for (const element of document.querySelectorAll<HTMLElement>("[data-word]")) {
    element.textContent = localizedText(element.dataset["word"] ?? "")
  }
}

/** Returns a text with its values. Characters such as `$` have no special meaning in a value. */
export function localizedText(
  word: string,
  values: Readonly<Record<string, string | number | null>> = {},
): string {
  const text = ALL[language][word] ?? word
  return text.replaceAll(/\{(\w+)\}/g, (place, name: string) => String(values[name] ?? place))
}
