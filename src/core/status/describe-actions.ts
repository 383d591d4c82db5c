/** Gives each action of `actions.ts` its label, and states its risk. */

import type { ActionType, StageAction } from "./actions.ts"
import type { AdviceStatus, Precaution, StageStatus } from "./advice-types.ts"
import { type AllStageTexts, type PageTexts, pageTexts } from "./texts.ts"

export function describeAction(
  type: ActionType,
  status: AdviceStatus,
  texts: AllStageTexts,
): StageAction {
  const action = { type, label: texts.labels[type] }
  switch (type) {
    case "standby-login":
      return { ...action, warning: standbyWarningOf(status, texts) }
    case "remove":
      return { ...action, warning: texts.warnings[type], members: status.distrusted ?? [] }
    case "take-over":
    case "recover":
      return { ...action, warning: texts.warnings[type] }
    case "login":
    case "join":
    case "retry":
      return action
  }
}

export function actionsOfPrecaution(
  status: AdviceStatus,
  precaution: Precaution,
  texts: AllStageTexts,
): readonly StageAction[] {
  if (precaution.type === "grant-scope") return [describeAction("login", status, texts)]
  if (precaution.type === "remove-replaced")
    return [{ ...describeAction("remove", status, texts), members: precaution.ids }]
  const offersStandby = precaution.type === "add-fallback" && precaution.allowsStandby
  return offersStandby ? [describeAction("standby-login", status, texts)] : []
}

/** Returns what the user should know before a standby login is created. */
export function standbyWarningOf(
  { standbyRisk }: Pick<StageStatus, "standbyRisk">,
  texts: PageTexts = pageTexts(),
): string {
  if (standbyRisk === "suspected") return texts.suspectedWarning
  return standbyRisk === "limit" ? texts.limitWarning : texts.standbyWarning
}
