/** Options and help of `completion`. */

import { Argument, type Command } from "commander"

import type { Output } from "../../terminal/output.ts"
import type { Shell } from "./completion.ts"

const SHELLS: readonly Shell[] = ["bash", "zsh", "fish"]

export function addShellCommands(program: Command, output: Output): void {
  program
    .command("completion")
    .addArgument(new Argument("<shell>", "the shell to generate the script for").choices(SHELLS))
    .description("Print a shell completion script.")
    .addHelpText("after", COMPLETION_EXAMPLE)
    .action(async (shell: Shell) => {
      const { completion } = await import("./completion.ts")
      completion(output, shell, program)
    })
}

const COMPLETION_EXAMPLE = `
Example:
  echo 'eval "$(quorate completion bash)"' >> ~/.bashrc
  quorate completion fish > ~/.config/fish/completions/quorate.fish`
