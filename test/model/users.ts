/** What users do to the cluster, and faults that happen to a member without its refresh worker. */

import { has } from "./log.ts"
import type { Moment } from "./moment.ts"
import { dropRefreshWorker, useUpBudget } from "./moment.ts"
import { crash } from "./refresh-worker.ts"
import { issue } from "./server.ts"
import { at, PHASE, type State } from "./state.ts"

/** Logins, logouts and removals at a running member. */
export function userSteps(moment: Moment, index: number): void {
  login(moment, index)
  const view = moment.viewOf(index)
  const reached = moment.isConnected(index) && moment.isMember(index)
  if (!reached) return
  if (view.head !== 0 && moment.remaining("logout") > 0) {
    const pay = (to: State): void => useUpBudget(to, "logout")
    moment.propose(`the user at m${index}`, { type: "logout", epoch: view.epoch }, pay, true)
  }
  const { removed } = moment.end
  moment.state.members.forEach((_, other) => {
    const voters = moment.bounds.voters & ~removed & ~(1 << other)
    if (other === index || has(removed, other) || voters === 0) return
    moment.addLimitedStep("remove", `the user removes m${other} permanently`, (to) => {
      moment.commit(to, { type: "remove", member: other })
    })
  })
}

function login(moment: Moment, index: number): void {
  const journal = moment.journalOf(index)
  const view = moment.viewOf(index)
  const { login: token, loginEnds } = journal
  if (token !== 0) {
    if (loginEnds === view.epoch && moment.isConnected(index) && moment.isMember(index)) {
      moment.propose(`m${index}`, { type: "login", token, epoch: loginEnds })
    }
    const late = moment.rules.comparesEpoch && loginEnds !== view.epoch
    if (view.head === token || late) {
      moment.addStep(`m${index} drops its login ${token}`, (to) => {
        moment.journalOf(index, to).login = 0
      })
    }
    return
  }
  if (has(view.removed, index)) return
  moment.addLimitedStep("login", `the user logs in at m${index}`, (to) => {
    const family = to.server.current.length
    const record = moment.journalOf(index, to)
    record.login = issue(to, family, 0)
    record.loginEnds = view.epoch
    to.logouts[family] = at(to.logouts, 0)
  })
}

/** Crashes, restarts, partitions, and disks that are restored. */
export function faultSteps(moment: Moment, index: number): void {
  const { up, isolated, worker, image } = moment.member(index)
  const name = `m${index}`
  if (up === 1) {
    moment.addLimitedStep("appCrash", `the application of ${name} crashes`, (to) => {
      Object.assign(at(to.members, index), { up: 0, asked: [] })
      if (moment.rules.sender === "application") dropRefreshWorker(to, index)
    })
  } else {
    moment.addStep(`${name} restarts`, (to) => {
      const member = at(to.members, index)
      member.up = 1
      if (moment.rules.restart === "knows-snapshot") member.applied = member.saved
    })
  }
  if (worker.phase === PHASE.idle) crash(moment, index)
  if (isolated === 1) {
    moment.addStep(`${name} is connected again`, (to) => void (at(to.members, index).isolated = 0))
  } else {
    moment.addLimitedStep(
      "partition",
      `${name} is cut off`,
      (to) => void (at(to.members, index).isolated = 1),
    )
  }
  // If the disk of the only voter is restored, the log goes back with it. That is a matter of Raft,
  // not of the refresh protocol.
  if (moment.bounds.voters === 1 << index) return
  // A backup that is made between the intent and the claim would have the first but not the second.
  const busy = moment.member(index).asked.length > 0 || worker.phase !== PHASE.idle
  if (busy && moment.rules.rollback === "intent-idle") return
  if (image === null) {
    moment.addLimitedStep("image", `an image of ${name}'s disk is taken`, (to) => {
      const journal = { ...moment.journalOf(index) }
      at(to.members, index).image = { journal, view: moment.viewOf(index) }
    })
  } else {
    const back = (to: State): void => {
      dropRefreshWorker(to, index)
      const member = at(to.members, index)
      const { journal, view } = image
      Object.assign(member, { up: 0, asked: [], image: null, stale: view, journal: { ...journal } })
      member.applied = 0
    }
    moment.addStep(`${name}'s disk is put back from its backup`, back, true)
  }
}
