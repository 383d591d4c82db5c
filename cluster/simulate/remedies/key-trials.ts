/**
 * The trials that the gate runs. There is one for each scene, and for each bug in
 * `cluster/seeded-bugs/remedies`.
 */

export const KEY_TRIALS: readonly string[] = [
  "the holder sleeps with a running clock, desk takes over, 60000 ms, laptop refreshes",
  "the holder sleeps, desk takes over, 60000 ms, laptop refreshes",
  "the holder sleeps without a storage, desk takes over, 60000 ms, laptop refreshes",
  "the holder lacks the storage, desk takes over, 60000 ms, laptop refreshes",
  "the laptop was offline with eager, laptop refreshes, 60000 ms, desk refreshes",
  "the laptop was off, laptop recovers, 60000 ms, laptop refreshes",
  "the laptop has no vote, laptop recovers, 60000 ms, laptop refreshes",
  "the laptop has no vote, laptop recovers, 60000 ms, laptop becomes a witness",
  "the laptop has an uncommitted pair, laptop leaves, 60000 ms, desk refreshes",
  "a third computer has no vote, desk leaves, 60000 ms, laptop leaves",
  "a third computer has no vote, desk leaves, 0 ms, laptop leaves",
  "three computers vote, desk removes the other, 0 ms, laptop refreshes",
  "the laptop lacks the storage, laptop revokes, 60000 ms, desk refreshes",
  "the laptop was off, desk logs in, 60000 ms, desk reports the other stolen",
  "the laptop owes a revocation, desk refreshes, 60000 ms, desk refreshes",
  "the laptop owes a revocation, desk removes the other, 60000 ms, desk refreshes",
  "the laptop has the URL of a copy, desk refreshes, 60000 ms, laptop refreshes",
]
