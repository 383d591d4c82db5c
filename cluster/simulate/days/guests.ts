/** A device that gets access tokens only, from its invitation to its removal. */

import type { Device } from "../availability/device.ts"
import { codeOf, needToken, works } from "./callers.ts"
import { PROMPT_MS } from "./excuses.ts"
import { progress } from "./grades.ts"
import { type OrdinaryDay, PAUSE_MS } from "./ordinary-day.ts"
import { Screen } from "./screen.ts"
import { flawOf } from "./status-judge.ts"

/** Ends the day, because the excuses are those of full members. */
export async function hostGuest(day: OrdinaryDay, host: Device): Promise<void> {
  const { around, home } = day
  const rejected = await needToken(day, host)
  const isComplete = around.devices.every((one) => around.isMember(one))
  if (rejected === null || !isComplete || day.excuses(host).length > 0) return
  day.count("read-only devices")
  day.versions.install(`m${home.devices.length}`, day.versions.of(host.name))
  await day.endWith(async () => {
    const guest = await home.invite(host, "owner-only")
    home.connect()
    let flaw: string | null = null
    const watch = (): Screen =>
      new Screen(guest.application.session, (banner) => (flaw ??= flawOf(banner)))
    watch()
    const ask = (): Promise<string> =>
      home
        .getToken(guest, { rejected, timeoutMs: PROMPT_MS })
        .then((token) => (works(day, token) ? "a token" : "a rejected token"), codeOf)
    await home.runFor(PAUSE_MS)
    const invited = await ask()
    if (invited !== "a token") return progress(`rule 4: a read-only device gets ${invited}`)
    // It then hears of its removal only from the host, and its own log still lists it.
    guest.losePower()
    await home.finish(host.application.session.removeMember(guest.member.id))
    await home.runFor(PAUSE_MS)
    await home.finish(guest.start())
    const screen = watch()
    await home.runFor(PAUSE_MS)
    const removed = await ask()
    if (removed !== "NOT_A_MEMBER") return `rule 5: a removed read-only device gets ${removed}`
    if (screen.banner.cause !== "removed") flaw ??= `${screen.banner.cause} after its removal`
    return flaw && `rule 7: a read-only device shows ${flaw}`
  })
}
