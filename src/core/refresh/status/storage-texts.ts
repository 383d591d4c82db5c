/** The reasons why a device cannot use the storage witness, and their texts for users. */

import type { Language } from "./texts.ts"

export type StorageProblem =
  | "not_configured"
  | "pending"
  | "update_needed"
  | "unreachable"
  | "no_git"
  | "unknown_host"
  | "no_credentials"
  | "denied"
  | "not_found"
  | "no_swap"
  | "missing"
  | "rolled_back"
  | "unreadable"
  | "outdated"
  | "device_behind"

export type StorageTexts = Readonly<Record<StorageProblem, readonly [cause: string, fix: string]>>

export const STORAGE_EN: StorageTexts = {
  not_configured: [
    "this device doesn't have its URL",
    "give this device the same URL as the other",
  ],
  pending: [
    "it is still being loaded or set up",
    "wait a moment. If this persists, start the other device, because an admission needs a quorum",
  ],
  update_needed: ["a device runs a version before 0.7.0", "update quorate on every device"],
  unreachable: ["the storage doesn't respond", "check the network and the URL"],
  no_git: ["git isn't installed", "install git, and put it in the PATH of this program"],
  unknown_host: [
    "SSH doesn't know the host's key, or the key has changed",
    "connect once with `ssh` as this user, and verify the key",
  ],
  no_credentials: [
    "there are no credentials for the bucket",
    "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for the program that has the profile open",
  ],
  denied: [
    "the storage denies access",
    "check that the credentials allow writing, and work without a prompt. For git, an SSH key with a passphrase needs an agent (SSH_AUTH_SOCK), which a service may lack",
  ],
  not_found: ["the repository or bucket doesn't exist", "create it, or correct the URL"],
  no_swap: [
    "the storage doesn't reject a stale write, so two devices could use the same refresh token",
    "use a git repository, or a bucket that supports conditional writes",
  ],
  missing: [
    "its object isn't at this URL",
    "use the same URL on each device. If the object was deleted, connect the devices once",
  ],
  rolled_back: ["the storage was restored to an earlier state", "connect the devices once"],
  unreadable: [
    "its object is damaged, or wasn't written for this device by a member that it knows",
    "connect the devices once, and check that this device is still a member",
  ],
  outdated: ["a newer version of quorate wrote its object", "update quorate on this device"],
  device_behind: [
    "this profile was restored from a backup, or has missed a recovery",
    "connect the devices once",
  ],
}

export const STORAGE_ZH: StorageTexts = {
  not_configured: ["此设备没有它的 URL", "请为此设备设置与另一台设备相同的 URL"],
  pending: ["它仍在加载或设置中", "请稍候。如果一直如此，请启动另一台设备"],
  update_needed: ["有设备的版本低于 0.7.0", "请在每台设备上更新 quorate"],
  unreachable: ["存储没有响应", "请检查网络和 URL"],
  no_git: ["未安装 git", "请安装 git，并将其加入此程序的 PATH"],
  unknown_host: ["SSH 不认识主机密钥，或密钥已更改", "请以此用户身份用 `ssh` 连接一次，并核对密钥"],
  no_credentials: [
    "没有存储桶的凭据",
    "请为打开此配置的程序设置 AWS_ACCESS_KEY_ID 和 AWS_SECRET_ACCESS_KEY",
  ],
  denied: [
    "存储拒绝访问",
    "请确认凭据有写入权限且无需交互。使用 git 时，带密码的 SSH 密钥需要代理（SSH_AUTH_SOCK），而后台服务可能没有代理",
  ],
  not_found: ["仓库或存储桶不存在", "请创建它，或更正 URL"],
  no_swap: [
    "存储不拒绝过时的写入，两台设备可能使用同一个刷新令牌",
    "请使用 git 仓库，或支持条件写入的存储桶",
  ],
  missing: [
    "此 URL 下没有它的对象",
    "请在每台设备上使用相同的 URL。如果对象已被删除，请让设备互相连接一次",
  ],
  rolled_back: ["存储已被恢复到较早的状态", "请让设备互相连接一次"],
  unreadable: [
    "它的对象已损坏，或不是由已知成员为此设备写入的",
    "请让设备互相连接一次，并确认此设备仍是成员",
  ],
  outdated: ["它的对象由较新版本的 quorate 写入", "请在此设备上更新 quorate"],
  device_behind: ["此配置是从备份恢复的，或错过了一次恢复操作", "请让设备互相连接一次"],
}

/** @param problem may come from a newer release, through the status. */
export function describeStorageProblem(
  problem: string,
  texts: StorageTexts = STORAGE_EN,
): readonly [cause: string, fix: string] {
  return Object.hasOwn(texts, problem)
    ? texts[problem as StorageProblem]
    : [problem, texts.outdated[1]]
}

/** Returns the cause and the fix as sentences. Null if the witness works, or is still loading. */
export function describeStorageFailure(
  { storageWitness = "ok" }: { readonly storageWitness?: string | undefined },
  language: Language = "en",
): string | null {
  if (storageWitness === "ok" || storageWitness === "pending") return null
  const [cause, fix] = describeStorageProblem(
    storageWitness,
    language === "en" ? STORAGE_EN : STORAGE_ZH,
  )
  return language === "en"
    ? `This device can't use the storage witness: ${cause}. ${fix.charAt(0).toUpperCase()}${fix.slice(1)}.`
    : `此设备无法使用存储见证节点：${cause}。${fix}。`
}
