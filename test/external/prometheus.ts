/** Starts a Prometheus for a test, on loopback and with its own directory. */

import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { onTestFinished, vi } from "vitest"
import { freePort } from "../../cluster/free-port.ts"
import { removeFolder } from "../helpers/folders.ts"

export interface Sample {
  readonly metric: Readonly<Record<string, string>>
  readonly value: readonly [at: number, value: string]
}

export interface Prometheus {
  /** @throws if Prometheus rejects the query. */
  query(expression: string): Promise<readonly Sample[]>
}

/** @param config the configuration without the paths of its files: the scrapes and rules. */
export async function startPrometheus(config: object, rules: string): Promise<Prometheus> {
  const directory = mkdtempSync(join(tmpdir(), "quorate-prometheus-"))
  onTestFinished(() => removeFolder(directory))
  writeFileSync(join(directory, "rules.yml"), rules)
  // Every JSON text is also YAML.
  const text = JSON.stringify({ ...config, rule_files: ["rules.yml"] })
  writeFileSync(join(directory, "prometheus.yml"), text)
  const address = `127.0.0.1:${await freePort()}`
  const child = spawn(
    "prometheus",
    ["--config.file=prometheus.yml", "--storage.tsdb.path=data", `--web.listen-address=${address}`],
    { cwd: directory, stdio: ["ignore", "ignore", "pipe"] },
  )
  let said = ""
  child.stderr.setEncoding("utf8").on("data", (more: string) => (said += more))
  const ended = once(child, "exit")
  onTestFinished(async () => {
    child.kill()
    await ended
  })
  await vi.waitFor(
    async () => {
      if (child.exitCode !== null) throw new Error(said)
      const { ok } = await fetch(`http://${address}/-/ready`)
      if (!ok) throw new Error("not ready")
    },
    { interval: 50 },
  )
  return {
    async query(expression) {
      const url = `http://${address}/api/v1/query?query=${encodeURIComponent(expression)}`
      const answer = (await (await fetch(url)).json()) as {
        readonly error?: string
        readonly data?: { readonly result: readonly Sample[] }
      }
      if (answer.data === undefined) throw new Error(`${expression}: ${answer.error}`)
      return answer.data.result
    },
  }
}
