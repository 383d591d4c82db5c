import { execFileSync } from "node:child_process"

import { expect, test } from "vitest"

import { lab } from "./quorate.ts"

/** What bash suggests for the last of `words`, with the script that the command prints. */
function offered(script: string, ...words: readonly string[]): readonly string[] {
  const line = ["quorate", ...words].map((word) => `'${word}'`).join(" ")
  const ask = `COMP_WORDS=(${line}); COMP_CWORD=${words.length}; _quorate; printf '%s\\n' "\${COMPREPLY[@]}"`
  const answer = execFileSync("bash", ["-c", `${script}\n${ask}`], { encoding: "utf8" })
  return answer.split("\n").filter((word) => word !== "")
}

test("bash completion suggests every command of the help, and the options of each", async () => {
  const one = await lab()
  const { code, stderr, stdout: script } = await one.run("completion", "bash")
  const help = await one.run("help", "all")

  const commands = help.stdout.match(/(?<=^ {2})[a-z]+(?= {2})/gm) ?? []
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" })
  expect(commands).toContain("takeover")
  expect(offered(script, "")).toEqual(expect.arrayContaining([...commands]))
  expect(offered(script, "devices", "--pro")).toEqual(["--profile"])
  expect(offered(script, "help", "to")).toEqual(["token"])
  expect(offered(script, "to")).toEqual(["token"])
  expect(offered(script, "token", "--m")).toEqual(["--min-ttl"])
  expect(offered(script, "--json", "login", "--b")).toEqual(["--browser"])
  expect(offered(script, "remove", "--c")).toEqual(["--compromised"])
  expect(offered(script, "login", "--pro")).toEqual(["--profile"])
  expect(offered(script, "service", "i")).toEqual(["install"])
  expect(offered(script, "completion", "f")).toEqual(["fish"])
})

test("zsh and fish completion suggest every command with its description", async () => {
  const one = await lab()
  const zsh = await one.run("completion", "zsh")
  const fish = await one.json("completion", "fish")

  expect(zsh.stdout).toMatch(/^#compdef quorate\n/)
  expect(zsh.stdout).toContain(
    String.raw`'--client-secret-file:file with the client secret; must be readable only by you'`,
  )
  expect(zsh.stdout).toMatch(
    / {4}takeover\) offer=\(\n {6}'--yes:don'\\''t ask for confirmation'\n/,
  )
  expect(fish).toMatchObject({ code: 0, value: { shell: "fish" } })
  const lines = String(fish.value["script"]).trimEnd().split("\n")
  expect(lines).toContain(
    String.raw`complete -c quorate -n '__fish_seen_subcommand_from takeover' -l yes -d 'don'\''t ask for confirmation'`,
  )
  for (const line of lines) {
    expect(line).toMatch(/^complete -c quorate -n '[a-z_ ]+' (?:-f -a [a-z]+|-l [a-z-]+) -d '.+'$/)
  }
})
