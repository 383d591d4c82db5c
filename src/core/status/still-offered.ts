/**
 * Decides whether a button that the user has pressed still applies. A dialog may stay open for
 * hours, and another device may have solved the problem or changed the risk meanwhile.
 */

import { QuorateError } from "../base/errors.ts"
import { givesLoginUp, offeredActions, type StageAction } from "./actions.ts"
import type { AdviceStatus } from "./advice-types.ts"
import { advise, afterWaiting } from "./advice.ts"
import {
  actionsOfPrecaution,
  describeAction,
  describeRemoval,
  givingUp,
} from "./describe-actions.ts"
import { otherDevices } from "./devices.ts"
import { isStillThatLogin, loginNameOf } from "./login-name.ts"
import { stageTexts } from "./texts.ts"

/** @throws QuorateError `DECLINED` (refused) with the problem `not_offered` or `risk_changed`. */
export function throwUnlessStillOffered(pressed: StageAction, status: AdviceStatus): void {
  const { login = "", members = [], risks: confirmed = [], type } = pressed
  if (givesLoginUp(pressed) && !isStillThatLogin(login, loginNameOf(status))) throw notOffered(type)
  const present = [...advisedActions(status), ...unpromptedActions(pressed, status)].find(
    (one) => one.type === type && members.every((id) => one.members?.includes(id)),
  )
  if (present === undefined) throw notOffered(type)
  // The member knows more than its status, and checks the risks just before it erases anything.
  if (type === "sign-out") return
  if (present.risks?.some((risk) => !confirmed.includes(risk)) === true) throw riskChanged(type)
}

export function riskChanged(type: StageAction["type"]): QuorateError {
  const message = `nothing was done, because "${type}" has a risk that its warning didn't name`
  return new QuorateError("DECLINED", "refused", message, {
    hint: "describe the status again, and have the user confirm the new warning",
    problem: "risk_changed",
  })
}

export function notOffered(type: StageAction["type"]): QuorateError {
  const message = `nothing was done, because the present state doesn't offer "${type}"`
  return new QuorateError("DECLINED", "refused", message, {
    hint: "describe the status again",
    problem: "not_offered",
  })
}

/** An error offers its actions before the banner does, because its caller has waited already. */
function advisedActions(status: AdviceStatus): readonly StageAction[] {
  const texts = stageTexts()
  const isOnly = otherDevices(status).length === 0
  const behindError = { ...afterWaiting(status), ...(isOnly && { waitLength: "long" }) }
  const types = [status, behindError].flatMap((one) => offeredActions(one, advise(one)))
  return [
    ...types.map((type) => describeAction(type, status, texts)),
    ...advise(status).precautions.flatMap((one) => actionsOfPrecaution(status, one, texts)),
  ]
}

/** A takeover and a recovery need the advice, whatever the pressed action claims. */
function unpromptedActions(pressed: StageAction, status: AdviceStatus): readonly StageAction[] {
  const { members = [], type, unprompted } = pressed
  if (unprompted !== true) return []
  if (givesLoginUp(pressed)) return [givingUp(loginNameOf(status), pressed, stageTexts())]
  if (type === "login") return [describeAction(type, status, stageTexts())]
  if (type === "retry" || type === "join") return [pressed]
  const listed = otherDevices(status).filter(({ id }) => members.includes(id))
  const ids = listed.map(({ id }) => id)
  return type === "remove" ? [describeRemoval(ids, status, stageTexts())] : []
}
