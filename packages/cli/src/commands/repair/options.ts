/**
 * Options and help of the commands for when something is wrong or a device goes: `takeover`,
 * `recover`, `remove`, `leave`, `harden`, `doctor`, `audit`, `conformance`.
 */

import type { Command } from "commander"

import type { RemoveOptions } from "./remove.ts"
import { type Context, loadedAction } from "../../context.ts"
import { repeated } from "../devices/options.ts"

export function addRepairCommands(program: Command, context: () => Context): void {
  program
    .command("takeover")
    .description(
      "Refresh here once, even if another device may have done so. Shows the risk first.",
    )
    .option("--yes", "do not ask")
    .addHelpText("after", TAKEOVER_EXAMPLE)
    .action(loadedAction(context, () => import("./takeover.ts"), "takeover"))
  program
    .command("recover")
    .description("Continue from this device after too many others were lost for good.")
    .option("--preview", "only show which devices answer, and what a recovery would mean")
    .option("--yes", "do not ask")
    .addHelpText("after", RECOVER_EXAMPLE)
    .action(loadedAction(context, () => import("./recover.ts"), "recover"))
  addRemove(program, context)
  program
    .command("leave")
    .description("Remove this device from the login. The others continue.")
    .addHelpText("after", LEAVE_EXAMPLE)
    .action(loadedAction(context, () => import("./leave.ts"), "leave"))
  program
    .command("harden")
    .description("Make the devices vouch for each other. Locks out quorate 0.1.0.")
    .option("--preview", "only show whether every device supports it, and which ones it locks out")
    .option("--yes", "do not ask")
    .addHelpText("after", HARDEN_EXAMPLE)
    .action(loadedAction(context, () => import("./harden.ts"), "harden"))
  program
    .command("doctor")
    .description(
      "Check for problems with the files, host, server, clock, token lifetimes and devices.",
    )
    .addHelpText("after", DOCTOR_EXAMPLE)
    .action(loadedAction(context, () => import("./doctor.ts"), "doctor"))
  program
    .command("audit")
    .description(
      "Show who refreshed, logged in, joined or was removed, and check that the record is genuine.",
    )
    .addHelpText("after", AUDIT_EXAMPLE)
    .action(loadedAction(context, () => import("./audit.ts"), "audit"))
  program
    .command("conformance")
    .description("Test how an authorization server answers repeated refreshes, for its developers.")
    .requiredOption("--issuer <url>", "the authorization server")
    .requiredOption("--client-id <id>", "a client for tests")
    .option("--client-secret-file <file>", "file with the client's secret, which only you may read")
    .requiredOption(
      "--import <file>",
      "a token response from a test login, which this ends; - for stdin",
    )
    .addHelpText("after", CONFORMANCE_EXAMPLE)
    .action(loadedAction(context, () => import("./conformance.ts"), "conformance"))
}

function addRemove(program: Command, context: () => Context): void {
  program
    .command("remove")
    .argument(
      "<device>",
      "its name or fingerprint, as `quorate devices` shows them, or the first 6 characters of its id",
    )
    .description("Remove another device from the login.")
    .option(
      "--holder-is-gone",
      "even if it may be refreshing right now, which can end the login; for a lost device, not a stolen one",
    )
    .option(
      "--compromised",
      "it was stolen, or may have been: also end the login everywhere, and remove the devices that it invited",
    )
    .option(
      "--keep <device>",
      "with --compromised: a device that it invited and that stays; may be repeated",
      repeated,
    )
    .option("--yes", "with --compromised: do not ask about other devices that do not answer")
    .addHelpText("after", REMOVE_EXAMPLE)
    .action(async (member: string, options: RemoveOptions) => {
      const { remove } = await import("./remove.ts")
      const isDone = await remove(context(), member, options)
      if (options.compromised !== true) return
      const { removeUnclear } = await import("./remove-unclear.ts")
      await removeUnclear(context(), options.keep)
      if (!isDone) return
      const { offerLogin } = await import("./remove-stolen.ts")
      await offerLogin(context())
    })
}

const TAKEOVER_EXAMPLE = `
Use this command when a refresh is blocked, because the device that started it is gone or too few devices can be reached.
Don't use the other devices until they have connected to this one again: they would send the old refresh token, and the server can end the login.
\`quorate login --standby\` keeps this device working without that risk.
Without a terminal it needs --yes.

Example:
  quorate takeover`

const RECOVER_EXAMPLE = `
The command offers a new login, which is the safe choice. A lost device still has the old login. If it starts again while this device is off,
it can end that login for all devices. With --yes you keep the old login. A lost device that comes back gets the login of this one.
Also use this for a profile that was restored from a backup or copied, if no other device can readmit it.

Example:
  quorate recover --preview`

const REMOVE_EXAMPLE = `
The other devices change their keys and refresh, so that the removed device's copy of the login is useless. After a theft use --compromised.
It first ends the login, then removes the device even if the others can't decide without it, and then asks you to log in again. It also
removes the devices that the stolen one had invited, because one of them may be the thief's. This device and those in --keep stay.

Example:
  quorate devices
  quorate remove laptop`

const LEAVE_EXAMPLE = `
Another device of the login must be running. A profile that has left can't come back. Join with a new one.

Example:
  quorate leave`

const HARDEN_EXAMPLE = `
For a login with a witness (\`run --witness\`, \`invite --witness\`). Otherwise a dishonest witness could add a device of its own, which would get
the next tokens. Every device needs quorate 0.2.0 or newer. The command names those that are too old.

Example:
  quorate harden --preview`

const DOCTOR_EXAMPLE = `
Prints one line for each check. Exit code 1 means that a check found a fault. It uses no refresh token and prints no secrets.

Example:
  quorate doctor --json | jq '.checks[] | select(.result != "ok")'`

const AUDIT_EXAMPLE = `
Each line is signed by the device that did it, together with its place in the record. The command only reads this profile's files. Exit
code 1 means that the record was altered, and the output says where. The hash of the last line is the same on every device. Some older lines
may be missing. The output says from which line on the record is complete.

Example:
  quorate audit --json | jq '.lines[] | select(.what == "result")'`

const CONFORMANCE_EXAMPLE = `
Needs no profile. Exit code 1 means that the server does not conform.

Example:
  quorate conformance --issuer http://127.0.0.1:9000 --client-id test --import tokens.json`
