/** Options and help of `invite` and `join`. */

import { type Command } from "commander"

import { type Context, loadedAction } from "../../context.ts"
import { DAY_MS, durationBetween } from "../../terminal/seconds.ts"

export function addDeviceCommands(program: Command, context: () => Context): void {
  program
    .command("invite")
    .description("Print a ticket with which one more device may join.")
    .option("--expires <time>", "how long it works (default: 10m)", durationBetween(1_000, DAY_MS))
    .option(
      "--listen <address>",
      "where others reach this device from now on; may be repeated",
      repeated,
    )
    .option("--confirm", "show each device's fingerprint, and ask before it may join")
    .option("--reader", "the device may use access tokens, but not refresh them or invite others")
    .option(
      "--witness",
      "the device only votes and can read no token; for a machine that is always on",
    )
    .option(
      "--code",
      "print a short code instead, to read out loud; one wrong try makes it invalid",
    )
    .option(
      "--dial <address>",
      "also dial the new device at HOST:PORT, if it can't reach this one, as behind NAT",
    )
    .option("--ssh <host>", "add this machine over SSH, and copy quorate there if it is missing")
    .option("--program <file>", "the executable to copy, if this quorate runs on Node")
    .addHelpText("after", INVITE_EXAMPLE)
    .action(loadedAction(context, () => import("./invite.ts"), "invite"))
  program
    .command("join")
    .argument(
      "[ticket...]",
      "- for the first line of stdin, or the ticket or code itself (default: asks for it)",
    )
    .description("Share the login of another device.")
    .option("--listen <address>", "where this device listens; may be repeated", repeated)
    .option("--name <name>", "what the others see (default: the host's name)")
    .option("--key <place>", "where the profile's key is kept, as for init")
    .addHelpText("after", JOIN_EXAMPLE)
    .action(loadedAction(context, () => import("./join.ts"), "join"))
}

/** Collects the values of an option. `<address...>` would take the ticket as well. */
export function repeated(value: string, all: readonly string[] = []): readonly string[] {
  return [...all, value]
}

const INVITE_EXAMPLE = `
The ticket lets one device join. That device gets the login and may invite others; with --reader or --witness it may do less. The command
runs until the ticket is used or expires, unless quorate keeps running here anyway. From then on other devices can connect to this one, at a
free port that stays the same, or at the address in --listen: 127.0.0.1:0 allows only this machine.

Example:
  quorate invite
  quorate invite --ssh laptop
  quorate invite --witness --dial server.example:4001`

const JOIN_EXAMPLE = `
You don't have to run \`init\` or \`login\` before: the ticket brings both. A ticket gives access to your login, so don't type it as an
argument. The shell would remember it, and other users of the machine might see it.

Example:
  quorate join -
  quorate join --listen 4001 -`
