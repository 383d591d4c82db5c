/** Options and help of `invite` and `join`. */

import { type Command } from "commander"

import { type Context, lazyCommandAction } from "../../context.ts"
import { DAY_MS, durationOptionParser } from "../../terminal/seconds.ts"

export function addDeviceCommands(program: Command, context: () => Context): void {
  program
    .command("invite")
    .description("Print a single-use ticket that lets another device join.")
    .option(
      "--expires <time>",
      "how long the ticket is valid (default: 10m)",
      durationOptionParser(1_000, DAY_MS),
    )
    .option(
      "--listen <address>",
      "address to listen on from now on; repeatable",
      collectRepeatedOption,
    )
    .option("--confirm", "show each device's fingerprint, and ask before it may join")
    .option(
      "--reader",
      "add a read-only member, which can use access tokens but can't refresh or invite",
    )
    .option(
      "--witness",
      "add a witness, which votes but can't decrypt tokens; for a machine that is always on",
    )
    .option("--vote", "let a third or further computer join through the storage, and vote")
    .option("--no-vote", "don't ask; such a computer has to connect directly")
    .option("--code", "print a short code instead, to read aloud; a wrong guess invalidates it")
    .option(
      "--dial <address>",
      "also dial the new device at HOST:PORT, if it can't reach this one (for example, because of NAT)",
    )
    .option("--ssh <host>", "add this machine over SSH, and copy quorate there if it is missing")
    .option("--program <file>", "the executable to copy, if this quorate runs on Node")
    .addHelpText("after", INVITE_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./invite.ts"), "invite"))
  program
    .command("join")
    .argument(
      "[ticket...]",
      "the ticket or code, or - to read it from the first line of stdin (default: prompt for it)",
    )
    .description("Join another device's cluster and share its login.")
    .option("--listen <address>", "address to listen on; repeatable", collectRepeatedOption)
    .option("--name <name>", "device name shown to other devices (default: the hostname)")
    .option("--key <place>", "where to store the profile's encryption key; see init")
    .option("--yes", "use the storage that the ticket names, without asking")
    .option(
      "--discard-login",
      "give up this device's own login for the ticket's, without revoking it",
    )
    .addHelpText("after", JOIN_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./join.ts"), "join"))
  program
    .command("witness")
    .argument("<url>", "a private git repository, or s3://BUCKET/KEY; - reads it from stdin")
    .description("Let a git repository or a bucket vote, so that each device works alone.")
    .option("--vote", "let this device vote although two others do")
    .addHelpText("after", WITNESS_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./witness.ts"), "witness"))
}

/** Collects the values of an option. `<address...>` would take the ticket as well. */
export function collectRepeatedOption(
  value: string,
  all: readonly string[] = [],
): readonly string[] {
  return [...all, value]
}

const INVITE_EXAMPLE = `
The ticket lets one device join. That device shares the login and can invite others, unless you pass --reader or --witness. The command
waits until the ticket is used or expires, unless quorate is already running on this device. From then on, this device accepts connections on a
free port that stays the same, or on the address given with --listen. Use 127.0.0.1:0 to allow only this machine.

Example:
  quorate invite
  quorate invite --ssh laptop
  quorate invite --witness --dial server.example:4001`

const JOIN_EXAMPLE = `
You don't have to run \`init\` or \`login\` first. A ticket gives access to your login, so don't pass it as an
argument: it would be saved in your shell history, and other users of the machine might see it.

Example:
  quorate join -
  quorate join --listen 4001 -`

const WITNESS_EXAMPLE = `
A device that joins afterwards gets the URL with its ticket. On any other device, run it with the same URL.
The storage holds one encrypted object and never sees a token. git must work without a prompt.
A bucket needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, which are saved encrypted. Run it again to replace them.
A third device that has no vote needs --vote, or your answer at a terminal. Up to seven can vote; without the storage, a quorum then needs all of them.
\`quorate remove storage\` removes the witness.

Example:
  quorate witness git@example.com:me/private.git
  quorate witness "s3://my-bucket/quorate?region=eu-central-1"`
