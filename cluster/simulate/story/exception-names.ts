/**
 * Every exception to the invariants. A checker lets a broken rule pass only under one of these
 * names, and `npm run simulate` prints how often.
 */

/** Each exception, with the invariants that it limits and what it allows. */
export const EXCEPTIONS = {
  // The user has accepted a risk.
  eager: "2-7: a request without the lock while no quorum is in reach, which others can't know of",
  "two refreshes without the lock": "7: an idempotent server then rejects the other members",
  takeover: "2-7: one request after a warning, and its resends, which others can't know of",
  "takeover, request processed": "5: the server has processed the request that was taken over",
  "takeover, unseen resend": "5: the holder has resent before it could know of the takeover",
  "safe takeover": "the user ends a `Retry-After`, and accepts no reuse",
  "inherited takeover": "2: the next holder repeats the request of a member that was given up",
  "member given up":
    "2-7: the unknown requests of a member that `recover` or `remove` has left out",
  recovery: "4: a member continues with the tokens of the recovered cluster",
  // A disk was restored.
  "restored image": "1: a sole voter leads from its old log until another member tells it",
  "lost request to rejoin": "a restored member is behind for up to 35 s after the last fault",
  "forgotten member": "4: a member that joined after the backup has to be invited again",
  "pair erased by a restore": "3-7: no disk has the newest pair any more",
  "rejection erased by a restore": "6: the restored member is rejected again",
  // The replay policy allows a second use.
  "early resend": "2, 5: the holder's three resends after an error, and its own late request",
  "server tolerates reuse": "2: any resend under `idempotent` or `multi-use`",
  "outcome unknown to the sender": "2: under `reject`, a resend after a response that it lacks",
  "own request without the lock": "2: the holder resends it as if it had held the lock",
  // A member can't know, or hasn't had the time to write.
  "lost response": "5: no member has a token that the server accepts",
  stuck:
    "7: after ten minutes in doubt; with the default options only while a member is away. Under `reject`, also after a rejection while every suspect is away",
  "ended login": "3: a logout or a new login comes before the pair can be committed",
  "uncommitted pair dropped": "4: the log prefers another pair to one made without a quorum",
  "restart without a quorum": "4: a pair that a peer passed on was only in memory",
  "restart after a commit": "4: the process died within 50 ms of the commit of a peer's pair",
  "rejected right after a refresh": "4: a login ends within a second of its newest pair",
  "clocks differ": "`Retry-After` ends early on the next holder's clock",
} as const

export type Exception = keyof typeof EXCEPTIONS

/** Why a request may have been made without knowing of another member's request. */
export type Risk = Extract<Exception, "takeover" | "eager" | "member given up">
