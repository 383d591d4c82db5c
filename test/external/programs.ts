/** The programs that the tests in this folder need and that npm can't install. */

import { accessSync, constants, globSync } from "node:fs"
import { delimiter, join } from "node:path"

import { postgresTools } from "../../cluster/stores/postgres-programs.ts"

/**
 * The programs for each group of tests, with the Debian package of each. `.ci/install-programs`
 * installs them. A library has no program, so the name of its package is in both places.
 */
export const NEEDED: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "{browser,dashboard,demo-page,electron-page,tabs}": { chromium: "chromium" },
  desktop: {
    Xvfb: "xvfb",
    xdotool: "xdotool",
    "dbus-daemon": "dbus",
    ...libraries("at-spi2-core", "python3-pyatspi"),
    ...libraries(
      "libfontconfig1",
      "libgbm1",
      "libinput10",
      "libx11-xcb1",
      "libxcursor1",
      "libxi6",
      "libxkbcommon-x11-0",
    ),
  },
  editor: { chromium: "chromium", ip: "iproute2 (and root)", unshare: "util-linux (and root)" },
  keychain: { "dbus-run-session": "dbus", "gnome-keyring-daemon": "gnome-keyring" },
  sleep: {
    "dbus-run-session": "dbus",
    "systemd-inhibit": "systemd",
    gdbus: "libglib2.0-bin",
    python3: "python3",
  },
  alerts: { prometheus: "prometheus", promtool: "prometheus" },
  "{adopt,crash}": { strace: "strace" },
  relay: { ip: "iproute2 (and root)" },
  "{machines,last-release}": { ip: "iproute2 (and root)", unshare: "util-linux (and root)" },
  laptops: { ip: "iproute2 (and root)", nft: "nftables", unshare: "util-linux (and root)" },
  service: { systemctl: "systemd", unshare: "util-linux (and root)" },
  container: { unshare: "util-linux (and root)" },
  "full-disk": { mount: "mount (and root)" },
  rclone: { rclone: "rclone", unshare: "util-linux (and root)" },
  "shared-rclone": {
    rclone: "rclone",
    ip: "iproute2 (and root)",
    unshare: "util-linux (and root)",
  },
  "ci-job": {
    rclone: "rclone",
    sshd: "openssh-server",
    socat: "socat",
    ip: "iproute2 (and root)",
    unshare: "util-linux (and root)",
  },
  "python-clients": libraries("python3-authlib", "python3-requests-oauthlib"),
  examples: { curl: "curl", python3: "python3" },
  "{redis,volatile-redis,fleet,short-jobs,stored-login}": { "redis-server": "redis-server" },
  postgres: { postgres: "postgresql" },
  pooler: { pgbouncer: "pgbouncer", postgres: "postgresql" },
  etcd: { etcd: "etcd-server" },
  servers: libraries(
    "python3-django-oauth-toolkit",
    "ruby-activerecord",
    "ruby-doorkeeper-openid-connect",
    "ruby-sqlite3",
    "liblemonldap-ng-portal-perl",
    "libio-string-perl",
    "libstring-random-perl",
  ),
  windows: { wine: "wine" },
  ssh: {
    sshd: "openssh-server",
    nft: "nftables",
    ip: "iproute2 (and root)",
    unshare: "util-linux (and root)",
  },
  "{stored-secrets,slow-holder}": { "redis-server": "redis-server", postgres: "postgresql" },
  "{killed-store,refused-writes}": {
    "redis-server": "redis-server",
    postgres: "postgresql",
    etcd: "etcd-server",
  },
}

function libraries(...packages: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(packages.map((name) => [name, name]))
}

export interface Unable {
  /** A glob for the test files. */
  readonly tests: string
  /** The Debian packages that are missing for them. */
  readonly packages: readonly string[]
}

/** Returns the tests that can't run on this machine. */
export function unableHere(): readonly Unable[] {
  return Object.entries(NEEDED).flatMap(([tests, programs]) => {
    const missing = Object.entries(programs).filter(([program]) => !isThere(program))
    const packages = [...new Set(missing.map(([, name]) => name))]
    return packages.length === 0 ? [] : [{ tests: `test/external/${tests}.test.ts`, packages }]
  })
}

/** Returns true if this machine has the program. */
export function isThere(program: string): boolean {
  // Only root can create separate networks, disks and processes.
  if (["ip", "mount", "unshare"].includes(program) && process.getuid?.() !== 0) return false
  // Debian has a separate folder for each version of these programs.
  if (program === "postgres") return postgresTools() !== null
  // The file of a shared library's package is named after the architecture too.
  if (globSync(`/var/lib/dpkg/info/${program}{,:*}.md5sums`).length > 0) return true
  // Debian keeps servers such as `sshd` in a folder that isn't on every user's PATH.
  return [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin"].some((directory) => {
    try {
      accessSync(join(directory, program), constants.X_OK)
      return true
    } catch {
      return false
    }
  })
}
