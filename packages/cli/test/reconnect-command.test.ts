import { execFileSync } from "node:child_process"

import { expect, test } from "vitest"

import { reconnectCommand } from "../src/commands/gateway/reconnect-command.ts"

/** Returns the arguments after `config reconnect` that a shell passes to rclone. */
function argumentsOf(command: string): readonly string[] {
  const script = `rclone() { shift 2; printf '%s\\0' "$@"; }\n${command}`
  return execFileSync("sh", ["-c", script], { encoding: "utf8" }).split("\0").slice(0, -1)
}

const hasShell = process.platform !== "win32"

test.runIf(hasShell).each(["my box", `it's "mine"`, "$HOME`echo x`", "a\nb", "a;b&c*"])(
  "the remote %j reaches rclone as one argument",
  (remote) => {
    expect(argumentsOf(reconnectCommand(remote))).toEqual([`${remote}:`])
    expect(
      argumentsOf(reconnectCommand(remote, { tokenUrl: "https://as.example/it's?a=$b&c" })),
    ).toEqual([`${remote},token_url='https://as.example/it''s?a=$b&c':`])
  },
)

test.runIf(hasShell)("a remote with a leading dash is not taken for an option", () => {
  expect(argumentsOf(reconnectCommand("-v"))).toEqual(["--", "-v:"])
})

test.runIf(hasShell)("a file that rclone doesn't read by default is named", () => {
  const file = "/srv/my jobs.conf"

  expect(argumentsOf(reconnectCommand("box", { file }))).toEqual(["box:", "--config", file])
  expect(argumentsOf(reconnectCommand("-v", { file }))).toEqual(["--config", file, "--", "-v:"])
})
