// Days on which the simulator has found a fault. They are recorded by their steps, because a new
// kind of step changes what a seed draws.

import { expect, test } from "vitest"

import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { isBlocking } from "../../cluster/simulate/days/grades.ts"
import { DayInProgress, liveDay } from "../../cluster/simulate/days/live-day.ts"
import { StorageError } from "../../src/core/ports/witness-storage.ts"

const DAYS: Readonly<Record<string, string>> = {
  "a token that is encrypted again after a removal is still the one that callers get":
    "seed 141000914, three computers, no storage, fast storage, undeclared policy, clocks count sleep, revokes previous, m0 needs a token, m0 has its token rejected, m1 forces a refresh, m2 is updated with another server, m1 loses power with a new token, m0 is killed during a refresh, the storage fails, m1 logs in, m2 comes home, the storage fails, the storage fails, m0 ensures a login, m1 loses power with a new token, the storage is back, half an hour passes, m0 shuts down, m0 leaves, m1 needs a token",
  "a request for the standby login has its button, also in the stage ready":
    "seed 592489898, three computers, no storage, fast storage, clocks count sleep, revokes previous, revokes families, the provider ends the grant, two hours pass, the storage fails, m2 logs in, m0 is updated with a scope, the storage is back, m0 has its token rejected, the storage fails, m1 meets an empty response, m1 goes away, the storage is back, five minutes pass, five minutes pass, m2 needs a token, m1 keeps a token file",
  "a sleep that the clocks count is no part of the wait":
    "seed 592489940, three computers, no storage, fast storage, undeclared policy, clocks count sleep, revokes previous, m1 follows the advice, all sleep for three months, m0 waits through 15 s without the server",
  "a logged-out device finds a login that it has missed in an unnoticed sleep":
    "three computers, no storage, clocks count sleep, m0 logs out, five minutes pass, m2 sleeps, m1 logs in, m2 needs a token",
  "a holder that waits for its response finds the other device's new login":
    "m1 meets a lost response, m0 logs in, m1 needs a token",
  "an old rejection isn't shown while the next attempt begins":
    "seed 5176, m0 follows the advice, m0 logs in, m1 restarts, m1 shuts down, m0 logs in, the storage is back, m0 meets a CDN's challenge, m1 follows the advice, five minutes pass, the storage is back, m1 needs a token",
  "a device that wakes without its storage doesn't give up on a refresh that has ended":
    "fast storage, m0 meets a 502, m1 needs a token, all sleep for three months, m0 loses a replaceable peer, m1 logs in after a denial by the storage",
  "an idle holder's refresh stays in doubt while its first resend can't connect":
    "seed 97403450, fast storage, undeclared policy, clocks count sleep, revokes previous, revokes families, HEAD works, five minutes pass, m1 meets a lost request, m1 is reinstalled, m1 comes home, m0 wakes after two hours, m1 waits through 100 s without the server",
  "a device isn't removed just as it takes the lock for a retry":
    "seed 97404146, undeclared policy, one grant, the provider ends the grant, m0 follows the advice, m0 waits through 15 s without the server, m1 asks before and after a sleep, m1 revokes and meets a lost request, m1 follows the advice, m1 loses power before the response, m1 follows the advice, m0 comes home, m1 follows the advice, m0 has its token rejected, m0 follows the advice, m1 meets unauthorized_client, the storage fails, m1 comes home, m1 is reinstalled, m0 is killed before it commits a token, m0 follows the advice, m1 removes the other",
  "a rejection from months ago isn't shown after a boot":
    "m1 needs a token at once, m1 is killed during a refresh, m0 meets invalid_dpop_proof, two months pass, m1 loses power",
  "a Retry-After from months ago fails no caller after a boot":
    "m1 meets a 429, two months pass, m1 needs a token",
  "a logout stays on the screen while the device catches up":
    "seed 1100226, three computers, no storage, m0 logs out, m2 is updated with a scope, two months pass, m0 forces a refresh, m0 restarts, m0 follows the advice",
  "a device keeps asking for the new server's login when it loses its quorum":
    "m1 comes home, all sleep for three months, m0 is updated with another server, m0 comes home, the storage fails, m1 is reinstalled",
  "a banner stays until the waiting caller has its token":
    "seed 701136, three computers, fast storage, m0 follows the advice, m2 logs out offline and shuts down, two hours pass, m1 waits through 40 s without the storage",
  "the causes that a returning quorum passes through aren't shown":
    "seed 702599, three computers, fast storage, the storage fails, m1 loses power before the response, two months pass, m2 logs out and revokes, m0 waits through 40 s without the storage",
  "a device's own logout stays on the screen when its peers return after months":
    "seed 803508, three computers, no storage, m2 waits through 15 s without the server, m0 logs out offline and shuts down, m1 loses power, m0 logs in, m1 meets an empty response, m2 hands over to its successor, m0 is updated with a scope, m0 logs out, two months pass, m0 follows the advice",
  "a device that loses the race for the lock soon reads the result":
    "seed 5187, one grant, revokes previous, revokes families, m0 waits through 40 s without the storage, m1 loses power before the response, m1 follows the advice, m0 meets invalid_dpop_proof, m1 needs a token, m1 loses power with a new token, m1 meets a 502, m0 logs in, m0 meets a 521, m1 waits through 100 s without the server",
  "a lock request that is lost at a wake is repeated at once":
    "m1 meets a 407, m1 meets a 407, all sleep for three months, m1 needs a token",
  "a caller whose token the server won't replace yet gets the other device's new login":
    "m1 meets a server that refuses early refreshes, m0 logs in, m1 needs a token",
  "the same goes for a later token of such a login":
    "m1 meets a server that refuses early refreshes, two hours pass, m1 needs a token, m0 logs in, m1 has its token rejected",
  "no attempt is predicted while the request of an earlier run is under way":
    "three computers, no storage, m1 meets a lost request, m1 restarts",
  "a device without a caller doesn't blame a holder that has finished":
    "m0 confirms a safe takeover after the other lost power, m1 needs a token, two hours pass",
  "a device that wakes reads the storage before it gives up on a holder":
    "m0 meets a 502, m1 needs a token, all sleep for three months, m0 logs in, m1 comes home",
  "a wait goes on when the application takes over from its committer":
    "three computers, no storage, m2 logs out offline and shuts down, m1 goes away, m0 has its token rejected, m0 restarts",
  "a logout stays on the screen while its device catches up":
    "seed 913590005, three computers, fast storage, m1 logs out offline and shuts down, m0 comes home, m1 loses power with a new token, m2 takes over if that is safe, m2 comes home, m1 logs in",
  "a peer's old logout isn't shown while the storage brings the next login":
    "three computers, m1 sleeps, m2 comes home, m2 logs out, m0 logs in, m1 comes home",
  "a call doesn't fail because of a Retry-After that another device has got past":
    "seed 724100417, fast storage, m0 meets a 429, m1 follows the advice, m0 loses power, m0 loses power with a new token, m1 waits for the recovery",
  "a recovery isn't called needless because of voters that have changed since":
    "seed 724100384, three computers, no storage, all sleep for three months, m1 needs a token, m0 logs out, m0 accepts the first risk",
  "a device can leave right after the start that commits its last refresh":
    "fast storage, m0 loses power with a new token, m1 needs a token, m0 leaves",
  "a device can leave if another one has ended its in-doubt refresh":
    "fast storage, m0 meets a 502, m0 sleeps, m1 logs out, m0 leaves",
  "an idle device that begins a refresh doesn't show a rejection that is over":
    "seed 724100759, one grant, five minutes pass, m1 meets unauthorized_client, m1 shuts down, two hours pass, m1 confirms a safe takeover after the other lost power",
  "a device shows why its attempt has failed, and not an earlier rejection":
    "m1 meets an unknown error code, two months pass, m1 meets missing metadata",
  "a takeover that was safe waits out a moment without the storage":
    "seed 640200020, revokes families, m1 comes home, m0 wakes after two hours, m0 follows the advice, m1 shuts down, m0 is rolled back, m1 comes home, m1 quits and stops its committer, m0 quits, m1 is reinstalled, m1 confirms a safe takeover after the other lost power",
  "a rejected resend is shown with the server's response":
    "one grant, m1 meets a 502, all sleep for three months, m1 meets a 403",
  "a device that has logged out doesn't wait for an election among voters that have changed":
    "seed 640200440, three computers, no storage, fast storage, m0 logs out offline and shuts down, m0 hands over to its successor, two months pass, m1 logs out",
  "a device that reaches the holder blames the missing quorum, and asks for no login":
    "seed 811000301, three computers, no storage, one grant, revokes families, m0 meets a 502, all sleep for three months, m0 takes over if that is safe, m1 comes home",
  "ensureLogin waits for the attempt that a wake has begun":
    "seed 711264959, revokes previous, revokes families, five minutes pass, m1 comes home, m0 logs in, the storage is back, m0 meets a 403, m0 sleeps, m0 ensures a login",
  "a caller that has waited for a resend gets its rejection at once":
    "seed 640200779, three computers, one grant, revokes previous, m0 loses power before the response, m0 takes over if that is safe, m1 needs a token for half an hour, m0 wakes after two hours",
  "a request that was open during a sleep is resent 150 s after the wake":
    "seed 640200788, three computers, one grant, revokes previous, revokes families, m0 meets a lost request, all sleep for three months",
  "a rejected token that was only encrypted again doesn't end the wait":
    "fast storage, m0 loses power with a new token, m1 leaves, m0 has its token rejected",
  "a call waits for the election that brings a login from the storage":
    "seed 229, three computers, m0 comes home, m1 logs out, m2 comes home, all sleep for three months, m0 logs in, m1 logs in, m1 loses power before the response, m2 needs a token",
  "a device that has just started lets the holder connect before it asks for a login":
    "seed 641207183, three computers, no storage, m0 keeps a token file, m2 comes home, m2 follows the advice, m2 keeps a token file, m0 goes away, m0 meets a refused connection, m0 works for an hour, m0 is killed during a refresh, all sleep for three months, m1 follows the advice, two hours pass, m0 logs out offline and shuts down, m0 meets invalid_scope, m1 meets a 502, m1 waits through 40 s without the storage, m1 meets a 502, two months pass, the provider ends the grant, m1 loses a replaceable peer, m1 meets unreachable metadata",
  "a catch-up that passes through an old rejection fails no call":
    "seed 277, three computers, revokes families, m2 follows the advice, two hours pass, m0 loses power, the storage is back, five minutes pass, m0 meets text before the response, the storage is back, m0 meets invalid_dpop_proof, m1 follows the advice, m1 logs out offline and shuts down, m2 needs a token, five minutes pass, m0 waits through 100 s without the server, m0 logs in, m2 meets invalid_scope, m1 shuts down, m2 follows the advice, two hours pass, m2 leaves, m1 loses power with a new token",
  "a read of the storage just before a sleep isn't fresh after it":
    "seed 317, three computers, one grant, m0 follows the advice, m2 goes away, m1 comes home, m0 meets a lost response, m1 meets a 503, m2 is updated with a scope, two hours pass, m2 logs out and revokes, m0 wakes after two hours, m0 follows the advice, m2 comes home, m2 logs in, m1 needs a token at once, all sleep for three months, m1 comes home, m2 meets a 502, m0 meets a 502, the storage fails, m0 waits through 100 s without the server, m0 sleeps",
  "a boot doesn't start the backoff after a proxy's rejection again":
    "m0 meets a 407, m0 shuts down, two hours pass, m0 needs a token",
  "ensureLogin finds the login that another device has made after a rejection":
    "m1 meets invalid_scope, m0 logs in, m1 ensures a login",
  "a caller that waits after a resend hears of the other device's logout":
    "seed 7033, fast storage, revokes families, the storage is back, two hours pass, m0 meets a 502, m0 has its token rejected, the storage is back, m1 logs out, m1 restarts, m0 meets a 502",
  "failFast reports a logout, and not the missing quorum":
    "three computers, no storage, m0 logs out, two months pass, m0 needs a token at once",
  "a captive portal doesn't confirm a revocation": "m0 revokes and meets a captive portal",
  "a lock request that loses the compare-and-swap is repeated at once":
    "seed 7030, revokes families, m1 loses power with a new token, m0 has its token rejected, m1 waits through 15 s without the server",
  "a forced refresh ends the backoff after a proxy's rejection":
    "m0 meets a 407, m0 forces a refresh",
  "an outdated application that was logged out accepts the login that it asks for":
    "seed 7125, three computers, one grant, m2 declines a login, m2 meets a 503, m0 is updated with another server, all sleep for three months, the provider ends the grant, m1 revokes and meets missing metadata, half an hour passes, the storage is back, m0 hands over to its successor, m1 logs in, m2 waits through 15 s without the server, m1 follows the advice, m1 keeps a token file, m1 meets a 403, m0 ensures a login, the provider ends the grant, m1 logs in, m1 logs out offline and shuts down, m0 follows the advice, m1 follows the advice",
  "a failure that is read late starts no new backoff":
    "seed 7021, one grant, revokes families, m0 logs in, m0 sleeps, m0 meets invalid_client, m0 loses power before the response, m0 follows the advice, m0 comes home, all sleep for three months, five minutes pass, m1 takes over if that is safe, five minutes pass, m0 quits and stops its committer, m0 is killed before it commits a 409, the storage fails, m0 travels if it works alone, m0 loses power with a new token, the storage is back, m0 is reinstalled, m1 has its token rejected, m0 waits for the recovery, m0 forces a refresh",
  "the predicted resend includes the wait that a sleep has interrupted":
    "seed 7045, fast storage, revokes families, m0 meets an empty response, m1 sleeps, m0 logs in, m0 comes home, m1 comes home, m1 logs in, m0 loses a replaceable peer, m1 takes over if that is safe, m1 comes home, the storage is back, m1 meets a redirect, m1 is killed during a refresh, m1 meets text before the response, m1 meets missing metadata, m1 loses power, m0 wakes after two hours, m0 meets a 503 with Retry-After, m1 meets a 502, all sleep for three months, m0 comes home",
  "a holder that is apart finds the login of two devices that one of them has led":
    "three computers, m0 hands over to its successor, m0 meets a 502, m2 comes home, m1 meets text before the response, m1 comes home, m1 follows the advice",
  "it finds their logout too, and doesn't resend":
    "three computers, m0 hands over to its successor, m0 meets a 502, m2 comes home, m1 meets text before the response, m1 comes home, m1 logs out",
  "news that comes during a read of the storage is read at once":
    "three computers, fast storage, m0 comes home, m1 comes home, m0 logs out and revokes, m0 asks before and after a sleep, m2 follows the advice",
  "an outdated application that starts after a logout is told to update":
    "m0 is updated with another server, m0 logs out and revokes, two months pass, m0 logs in, m1 boots before its network is up",
  "an old rejection of the client isn't shown while the lock is on its way to the storage":
    "m0 quits during a refresh, m1 logs in, m1 meets unauthorized_client, m1 loses power",
  "a takeover right after a start isn't called hopeless while a peer has a new login":
    "three computers, no storage, m1 revokes and meets invalid_client, two months pass, m2 logs in, m1 follows the advice, m0 takes over if that is safe",
  "a failFast call doesn't wait for an election among outdated voters":
    "three computers, no storage, one grant, m1 waits through 15 s without the server, m2 logs in, all sleep for three months, m1 is updated with another server, m0 needs a token at once",
  "the last voter's refusal to leave is the documented error":
    "three computers, no storage, m2 logs in, m1 hands over to its successor, m0 shuts down, m2 leaves",
  "a caller that has just woken gets the login that the leader has announced":
    "three computers, no storage, m2 meets an unknown error code, m2 sleeps, m1 logs in, m2 waits for the recovery",
  "the observer of a killed application doesn't stop its member":
    "seed 515000292, fast storage, revokes families, m0 follows the advice, m1 is killed at each moment of a refresh, m0 meets invalid_client, the storage is back, the provider ends the grant, the storage is back, m0 logs in after a denial by the storage, the storage is back, m0 boots before its network is up, half an hour passes, m1 quits, the storage is back, m1 is updated with a scope, m1 waits for the recovery, m0 is killed during a refresh, the storage fails, m1 declines a login, m0 revokes and meets a 429, five minutes pass, m0 is killed before it commits a token",
  "the advice isn't blamed for a response that the network has lost":
    "three computers, no storage, m2 goes away, m1 meets a lost response, m2 follows the advice",
  "after a boot, a Retry-After counts from the first quorum":
    "three computers, no storage, m0 meets a 429, two months pass, m1 loses a replaceable peer, half an hour passes, m0 follows the advice",
  "a holder that has restarted without a quorum resends only for a caller":
    "m0 logs in, m0 meets a 502, the storage fails, m0 is updated with another server",
  "a failure that no attempt has met blocks nothing":
    "m1 meets a 500 with invalid_grant, all sleep for three months, m1 follows the advice, m1 declines a login, m0 meets a 409",
  "a peer passes on the logout of an absent device":
    "three computers, no storage, m2 follows the advice, m0 meets an empty response, m2 shuts down, m0 loses power, m2 revokes and meets a 502, m1 follows the advice, two months pass",
  "a device without a quorum can't know that a new login has ended the doubt":
    "three computers, no storage, m1 follows the advice, m2 follows the advice, m0 meets a 502, all sleep for three months, m2 follows the advice, m2 sleeps, m1 follows the advice",
  "a failFast call ends with the request that was already hanging":
    "m0 meets a lost response, m0 gets a login without a refresh token, m0 needs a token at once",
  "a rejection is reported only after the wait that follows a resend":
    "three computers, m1 meets a 502, m1 wakes after two hours, the provider ends the grant",
  "an election hours after an outage isn't delayed by it":
    "seed 506935994, three computers, one grant, revokes families, m0 is killed during a refresh, m2 logs in, m0 comes home, m1 follows the advice, m1 quits, m1 follows the advice, m1 sleeps, m2 loses a replaceable peer, all sleep for three months, m2 needs a token at once, the storage is back, m1 comes home, two hours pass, the storage fails, m1 meets a lost response, m1 travels if it works alone, m0 is reinstalled, m2 is updated with a scope, m0 waits for the recovery, m1 loses power before the response",
  "a boot doesn't restart the backoff after an old 521":
    "fast storage, m1 meets a 521, all sleep for three months, m0 boots before its network is up",
  "a resend that fails after a long sleep is soon repeated":
    "m0 meets a redirect, all sleep for three months, m0 meets a 502, half an hour passes",
  "only the connection is retried, also after a rejection":
    "two hours pass, m1 meets an unknown error code, m1 waits through 100 s without the server",
  "a caller waits for the forced attempt that an outage has delayed":
    "m1 meets unauthorized_client, the storage fails, m1 follows the advice, the storage is back",
  "a logged-out device looks for a new login soon after an outage of the storage":
    "all sleep for three months, m0 follows the advice, m0 revokes and meets missing metadata, m0 needs a token, m0 waits through 15 s without the server, m1 follows the advice, m0 waits through 40 s without the storage",
  "so does a device whose grant has ended":
    "m0 follows the advice, the provider ends the grant, two hours pass, m1 follows the advice, the storage fails, m0 takes over if that is safe, m1 logs in, m1 takes over if that is safe, m1 logs in, the storage is back",
  "a wake ends the storage's backoff for a pending logout":
    "the storage fails, m0 logs out offline and shuts down, m0 is updated with a scope, m1 meets a 404, m1 logs in, m0 has its token rejected, m1 comes home, m1 meets an unknown error code, the storage is back, all sleep for three months, m0 is reinstalled",
  "the reason comes on time if the call has first read the storage":
    "m0 follows the advice, m0 meets invalid_client, m1 logs in, all sleep for three months, m0 meets a 521",
  "a rejection that the next entry ends fails no call":
    "three computers, two hours pass, m1 follows the advice, m1 meets an unknown error code, m2 logs in",
  "neither does it when the storage returns":
    "three computers, m2 meets unauthorized_client, m0 logs in after a denial by the storage, m2 waits through 40 s without the storage",
  "a rejection fails the call once a leader confirms it":
    "three computers, m2 logs out offline and shuts down, m2 meets a 503 with Retry-After, m0 logs in, two hours pass, m0 meets unauthorized_client, m1 comes home, the storage fails, m2 comes home, m2 follows the advice",
  "a leave without a quorum fails within its deadline":
    "three computers, m2 comes home, m0 comes home, m2 keeps a token file, the storage fails, m0 leaves",
  "a device that reads a logout doesn't say that it is starting":
    "seed 700523, three computers, m0 logs out and revokes, m1 waits through 40 s without the storage",
  "an idle device doesn't show a rejection that its next entry ends":
    "three computers, m2 is killed during a refresh, m0 meets invalid_scope, m1 follows the advice, m2 comes home",
  "the time of an attempt that has just begun isn't held against the next one":
    "seed 955447334, three computers, no storage, fast storage, one grant, revokes previous, revokes families, m0 revokes and meets a 404, two months pass, m1 forces a refresh, m1 meets unauthorized_client, m1 logs in, m2 comes home, m0 ensures a login, m0 is rolled back, m1 needs a token, two months pass, m1 logs in, m2 meets a 404",
  "a login that overtakes a refresh doesn't mark its own token as sent":
    "seed 547699514, three computers, no storage, one grant, revokes previous, revokes families, m0 comes home, half an hour passes, m2 meets a 521, m2 comes home, m2 waits for the recovery, m0 follows the advice, m1 follows the advice, m2 logs in, m2 is killed before it commits a token, all sleep for three months, m2 logs in, m2 travels if it works alone",
  "a wait stays on screen while the committer hands the profile over":
    "seed 594055403, fast storage, revokes previous, the provider ends the grant, m1 logs in, m0 loses power with a new token, the storage fails, m1 loses power before the response, m0 quits during a refresh, m0 is rolled back",
  "so does a logout":
    "m0 follows the advice, m1 loses power with a new token, all sleep for three months, the storage fails, m1 logs out and revokes, m1 is rolled back",
  "another device's attempt doesn't count as the predicted one":
    "seed 562338374, fast storage, one grant, revokes families, m1 is killed at each moment of a refresh, m0 waits through 40 s without the storage, two hours pass, half an hour passes, m1 is rolled back, m0 hands over to its successor, m1 meets text before the response, m0 goes away, m1 meets a 502, m1 loses power with a new token, two hours pass, m1 boots before its network is up, m1 meets a 407, m0 meets a 521",
  "a safe takeover stops at a rejection that comes during its command":
    "seed 924284327, three computers, fast storage, revokes previous, revokes families, five minutes pass, m2 follows the advice, m1 follows the advice, m0 follows the advice, m2 hands over to its successor, all sleep for three months, the provider ends the grant, the storage is back, all sleep for three months, m0 comes home, the storage is back, m2 takes over if that is safe",
  "a slow attempt doesn't show the failure before it":
    "m1 is killed before it commits a 409, m0 ensures a login, m1 meets a slow response",
  "every device shows the failure that follows a rejection":
    "m0 wakes after two hours, m0 meets a 403, m0 meets missing metadata, m1 follows the advice",
  "a call waits for another device's failure that follows a rejection":
    "all sleep for three months, m0 meets an unknown error code, m1 ensures a login, m1 meets a 521",
  "a forced call doesn't take another login's token for its refresh":
    "m0 logs in, m0 meets a 500 with invalid_grant, all sleep for three months, m1 follows the advice, m0 forces a refresh",
  "an idle device doesn't show a slow election":
    "three computers, m1 waits through 100 s without the server, m1 comes home, half an hour passes, m2 needs a token for half an hour, two hours pass, m0 comes home",
  "the only voter can leave right after its start":
    "seed 478344608, three computers, no storage, fast storage, revokes previous, m0 logs in, m2 waits through 40 s without the storage, m0 logs out and revokes, the storage is back, the provider ends the grant, the storage is back, m0 needs a token, m1 travels if it works alone, m2 comes home, m2 logs out and revokes, m2 waits through 100 s without the server, m0 shuts down, two months pass, m1 comes home, m1 is updated with a scope, m1 works for an hour, m0 meets a refused connection, the storage fails, the provider ends the grant, m2 leaves",
  "a caller's failed read doesn't postpone a pending logout":
    "fast storage, revokes previous, m0 meets a 502, the storage fails, m1 logs out, m1 loses power with a new token, m1 meets a 502, the storage is back",
  "a start finds the login that has moved back, before it asks for an update":
    "three computers, no storage, m1 comes home, m2 comes home, m0 is updated with another server, m0 logs in, m2 shuts down, m1 logs out, m1 logs in, m2 needs a token at once",
  "a Retry-After that no device has got doesn't count after a boot":
    "the storage fails, m1 loses power, m0 meets a 429, m1 waits through 40 s without the storage",
  "a hanging request of the previous login doesn't delay the new one":
    "m1 logs in after a denial by the storage, m1 meets a lost response, m1 logs in, m1 asks before and after a sleep",
  "a single 502 costs seconds, and so does an outage of 10 s":
    "undeclared policy, m0 meets a single 502, half an hour passes, m1 meets 10 s of 502",
  "a boot doesn't restart the wait that follows a resend":
    "m1 logs in, m0 meets a 502, m1 wakes after two hours, m0 meets a 407, two months pass",
  "the aborted request fails no call of the new login":
    "m1 logs in after a denial by the storage, m1 meets a lost response, m1 logs in, m1 needs a token at once",
  "a committer answers the logout that settles what it owed":
    "revokes previous, fast storage, undeclared policy, m0 meets a captive portal, m0 quits, m0 revokes and meets a 403 page",
  "after a rejected takeover, the banner says that a login needs the quorum":
    "three computers, m2 meets a 500 after the rotation, m0 loses power, m1 loses power, the storage fails, m2 accepts the first risk",
}

test.each(Object.entries(DAYS))("%s", { tags: "long" }, async (_, steps) => {
  expect((await liveDay(steps.split(", "))).violation).toBeNull()
})

test("an old rejection fails no call while its lock is on the way to a distant peer", async () => {
  const { day } = await DayInProgress.after([
    "three computers",
    "no storage",
    "two hours pass",
    "m0 meets a 403",
  ])
  const { home } = day
  const device = home.devices[0]!
  home.world.network.setFaults({ delayMs: [400, 400] })

  const token = await home.getToken(device, { timeoutMs: 60_000 })

  expect(token.source).toBe("refresh")
})

test("a restarted holder without a caller doesn't resend", async () => {
  const { day } = await DayInProgress.after(["m0 meets a 502", "m0 shuts down", "m0 comes home"])
  const { posts } = day.home.world.server.counts

  await day.home.runFor(2 * HOUR_MS)

  expect(day.home.world.server.counts.posts).toBe(posts)
})

test("an idle device doesn't poll the storage for an absent lock holder", async () => {
  const steps = ["m1 shuts down", "m0 loses power with a new token", "m1 comes home"]
  const { home } = (await DayInProgress.after(steps)).day
  const reads = (): number => home.world.storage!.counts.reads
  const before = reads()

  await home.runFor(24 * HOUR_MS)

  expect(home.devices[1]!.status().cause).toBe("stuck")
  expect(reads() - before).toBeLessThanOrEqual(4)
})

test.each(["denied", "unavailable"] as const)(
  "a logged-out application that keeps asking doesn't end the backoff of a storage that is %s",
  { tags: "long" },
  async (problem) => {
    const { home } = (await DayInProgress.after(["m0 logs out", "m1 shuts down"])).day
    let calls = 0
    home.world.storage!.refusal = () => {
      calls += 1
      return new StorageError(problem)
    }

    for (const endMs = home.nowMs + HOUR_MS; home.nowMs < endMs; await home.runFor(5_000))
      await expect(home.getToken(home.devices[0]!)).rejects.toMatchObject({
        code: "LOGIN_REQUIRED",
      })

    expect(calls).toBeGreaterThan(0)
    expect(calls).toBeLessThan(30)
  },
)

// A known finding of presentation: with about half of the seeds, this wait takes 18 s.
test("a token follows an outage at most a few seconds late", { tags: "long" }, async () => {
  const steps =
    "seed 7023, revokes families, m1 loses power with a new token, m0 has its token rejected, m1 waits through 15 s without the server"
  const { violation } = await liveDay(steps.split(", "))
  expect(violation === null ? [] : [violation].filter(isBlocking)).toEqual([])
})
