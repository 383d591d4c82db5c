/** Does the same as refresh/seek.ts for a list of stories. The numbers are their positions. */
export async function seekStory(stories: readonly (() => Promise<void>)[]): Promise<void> {
  const last = Number(process.argv[2] ?? stories.length)
  const first = Number(process.argv[3] ?? 1)
  let found: { seed: number | null; rule: string } = { seed: null, rule: "" }
  for (const [at, story] of stories.slice(first - 1, last).entries()) {
    try {
      await story()
    } catch (error) {
      found = { seed: first + at, rule: error instanceof Error ? error.message : String(error) }
      break
    }
  }
  process.stdout.write(`${JSON.stringify(found)}\n`)
}
