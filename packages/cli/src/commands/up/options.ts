/** Options and help of the commands for a whole device: `up`, `down` and `reset`. */

import { type Command, Option } from "commander"

import { type Context, lazyCommandAction } from "../../context.ts"
import { collectRepeatedOption } from "../devices/options.ts"

export function addUpAndDown(program: Command, context: () => Context): void {
  program
    .command("up")
    .argument(
      "[ticket...]",
      "a ticket or code from another device; - reads it from the first line of stdin",
    )
    .description("Set up this device: log in or join, and keep quorate running. Safe to repeat.")
    .option("--issuer <url>", "issuer URL of the authorization server, on your first device")
    .option("--client-id <id>", "ID of the client registered with that server")
    .option(
      "--client-secret-file <file>",
      "file with the client secret; must be readable only by you",
    )
    .option("--scope <scopes>", "scopes to request at login, separated by spaces")
    .option(
      "--listen <address>",
      "address to listen on; repeatable (default: a free port on all addresses)",
      collectRepeatedOption,
    )
    .option("--name <name>", "device name shown to other devices (default: the hostname)")
    .option("--key <place>", "where to store the profile's encryption key; see init")
    .option("--yes", "don't prompt, and set quorate to start automatically")
    .option(
      "--discard-login",
      "give up this device's own login for the ticket's, without revoking it",
    )
    // Only `quorate up` itself uses it.
    .addOption(new Option("--background").hideHelp())
    .addHelpText("after", UP_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./up.ts"), "up"))
  program
    .command("down")
    .description(
      "Stop quorate on this device and disable automatic start. Commands can still use the login.",
    )
    .addHelpText("after", "\nExample:\n  quorate down")
    .action(lazyCommandAction(context, () => import("./service.ts"), "uninstall"))
}

const UP_EXAMPLE = `
The command only does what is missing, and prompts for the details it needs. Without options, it lists providers to choose from. With --yes,
quorate is also set to start automatically; otherwise it may only run until the machine restarts. \`quorate down\` stops it. If you need an
option that only \`init\` or \`login\` has, run that command first.
Until the first login, --issuer with --client-id replaces the whole client, and any one of its options corrects only that value. A saved secret
or endpoint is never used with another issuer. After the login, only --client-secret-file changes anything, on all devices.

Example:
  quorate up        # on the first device: asks which service the login is for
  quorate invite    # there: prints a ticket
  quorate up        # on the second device: asks for the ticket
  quorate up --issuer https://login.example --client-id my-cli`

export function addReset(program: Command, context: () => Context): void {
  program
    .command("reset")
    .description("Forget the login on this device. The other devices keep it.")
    .option("--yes", "don't ask for confirmation")
    .option(
      "--force",
      "reset even if the other devices cannot be notified, or the files cannot be read",
    )
    .addHelpText("after", RESET_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./reset.ts"), "reset"))
}

const RESET_EXAMPLE = `
The command first shows what you will lose, and asks for confirmation. The other devices keep the login. If none of them could continue without this one,
nothing is changed. If no other device has the login, the grant is revoked, unless the profile was restored or copied. The secrets of the gateway's clients are deleted too.
The old key stays in the keychain, but can't decrypt anything any more.

Example:
  quorate reset && quorate up`
