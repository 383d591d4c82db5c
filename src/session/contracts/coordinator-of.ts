/** Joins a token source and an administration port, so that neither has to forward to the other. */

import type { Administration, Coordinator, TokenSource } from "../../core/ports/coordinator.ts"

export function coordinatorOf(source: TokenSource, administration: Administration): Coordinator {
  return {
    clock: source.clock,
    token: source.token.bind(source),
    demand: source.demand.bind(source),
    used: source.used.bind(source),
    status: source.status.bind(source),
    subscribe: source.subscribe.bind(source),
    close: source.close.bind(source),
    provider: administration.provider.bind(administration),
    run: administration.run.bind(administration),
    hurry: administration.hurry.bind(administration),
    suspend: administration.suspend.bind(administration),
    resume: administration.resume.bind(administration),
    readNews: administration.readNews.bind(administration),
    askVoters: administration.askVoters.bind(administration),
    confirmState: administration.confirmState.bind(administration),
    watchStatus: administration.watchStatus.bind(administration),
  }
}
