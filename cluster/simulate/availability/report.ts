/** `npm run simulate -- --availability`: runs weeks of each habit and setup, and prints a table. */

import { HABITS } from "./habits.ts"
import { runWeek, type WeekOptions, type WeekResult } from "./week.ts"

type Setup = Pick<WeekOptions, "hasStorageWitness" | "standby" | "third">

const SETUPS: Readonly<Record<string, Setup>> = {
  "two devices, no standby login": { third: null, standby: "never" },
  "two, logins when asked": { third: null, standby: "when asked" },
  "two, logins at joining": { third: null, standby: "at joining" },
  "three, logins when asked": { third: "laptop", standby: "when asked" },
  "three, logins at joining": { third: "laptop", standby: "at joining" },
  "two and a witness at home": { third: "home witness", standby: "when asked" },
  "two and a public witness": { third: "public witness", standby: "when asked" },
  "two and a storage witness": { third: null, standby: "never", hasStorageWitness: true },
  "three and a storage witness": { third: "laptop", standby: "never", hasStorageWitness: true },
}

/** The share that each cell must reach, and the extra logins that two devices may need for it. */
export const TARGET: { readonly percent: number; readonly logins: number } = {
  percent: 99.5,
  logins: 2,
}

export function percentAnswered(weeks: readonly WeekResult[]): number {
  const sum = (field: "answered" | "requests"): number =>
    weeks.reduce((total, week) => total + week[field], 0)
  return (100 * sum("answered")) / sum("requests")
}

/**
 * @param seeds each seed runs twice: with and without an application that reports sleep.
 * @returns false if an invariant was violated, or if a cell missed the target.
 */
export async function reportAvailability(
  seeds: readonly number[],
  print: (line: string) => void,
): Promise<boolean> {
  const problems: string[] = []
  print(`Requests answered within 5 s; extra logins per week. ${2 * seeds.length} weeks per cell.`)
  print(row("", Object.keys(HABITS)))
  for (const [name, setup] of Object.entries(SETUPS)) {
    const cells: string[] = []
    for (const [habitName, habit] of Object.entries(HABITS)) {
      const weeks: WeekResult[] = []
      for (const seed of seeds) {
        for (const isToldOfSleep of [true, false]) {
          const week = await runWeek({ ...setup, habit, isToldOfSleep, seed })
          problems.push(
            ...week.violations.map((text) => `${name}, ${habitName}, seed ${seed}: ${text}`),
          )
          weeks.push(week)
        }
      }
      const percent = percentAnswered(weeks)
      const logins = weeks.map((week) => week.logins)
      const [least, most] = [Math.min(...logins), Math.max(...logins)]
      cells.push(`${percent.toFixed(1)} %; ${least === most ? most : `${least}-${most}`}`)
      // An unattended server of three often lacks a quorum, and nobody sees its button.
      const hasTarget =
        setup.standby === "at joining" ||
        (setup.standby === "when asked" && setup.third !== "laptop")
      const mostLogins = TARGET.logins + Number(setup.third === "laptop")
      if (hasTarget && (percent < TARGET.percent || most > mostLogins))
        problems.push(`${name}, ${habitName}: below the target`)
    }
    print(row(name, cells))
  }
  print(problems.join("\n") || "no violation")
  return problems.length === 0
}

function row(name: string, cells: readonly string[]): string {
  return [name.padEnd(32), ...cells.map((cell) => cell.padEnd(16))].join("").trimEnd()
}
