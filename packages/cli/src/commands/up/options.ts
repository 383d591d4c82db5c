/** Options and help of the commands for a whole device: `up`, `down` and `reset`. */

import { type Command, Option } from "commander"

import { type Context, loadedAction } from "../../context.ts"
import { repeated } from "../devices/options.ts"

export function addUpAndDown(program: Command, context: () => Context): void {
  program
    .command("up")
    .argument(
      "[ticket...]",
      "a ticket or code from another device; - reads it from the first line of stdin",
    )
    .description("Set up this device: log in or join, and keep quorate running. Safe to repeat.")
    .option("--issuer <url>", "issuer of the authorization server, on your first device")
    .option("--client-id <id>", "the client that is registered there")
    .option("--client-secret-file <file>", "file with the client's secret, which only you may read")
    .option("--scope <scopes>", "scopes to ask for at login, separated by spaces")
    .option(
      "--listen <address>",
      "where other devices reach this one; may be repeated (default: a free port on all addresses)",
      repeated,
    )
    .option("--name <name>", "what the others see (default: the host's name)")
    .option("--key <place>", "where the profile's key is kept, as for init")
    .option("--yes", "ask no questions, and start with the machine")
    // Only `quorate up` itself uses it.
    .addOption(new Option("--background").hideHelp())
    .addHelpText("after", UP_EXAMPLE)
    .action(loadedAction(context, () => import("./up.ts"), "up"))
  program
    .command("down")
    .description(
      "Stop quorate here, and no longer start it with the machine. Commands can still use the login.",
    )
    .addHelpText("after", "\nExample:\n  quorate down")
    .action(loadedAction(context, () => import("./service.ts"), "uninstall"))
}

const UP_EXAMPLE = `
The command only does what is missing, and asks for what it needs to know. Without options it lists services to choose from. With --yes
quorate also starts with the machine. Otherwise it may only run until the machine restarts. \`quorate down\` stops it. \`init\` and \`login\`
have more options. If you need one of these, run that command first.

Example:
  quorate up        # on the first device: asks which service the login is for
  quorate invite    # there: prints a ticket
  quorate up        # on the second device: asks for the ticket
  quorate up --issuer https://login.example --client-id my-cli`

export function addReset(program: Command, context: () => Context): void {
  program
    .command("reset")
    .description("Forget the login on this device. The other devices keep it.")
    .option("--yes", "do not ask")
    .option("--force", "even if the others cannot be told, or the files cannot be read")
    .addHelpText("after", RESET_EXAMPLE)
    .action(loadedAction(context, () => import("./reset.ts"), "reset"))
}

const RESET_EXAMPLE = `
The command first shows what you will lose, and asks. The other devices keep the login. If none of them could continue without this one,
nothing is changed. If no other device has the login, it ends, also at the server. The secrets of the gateway's clients are deleted too.
The old key stays in the keychain, but can't decrypt anything any more.

Example:
  quorate reset && quorate up`
