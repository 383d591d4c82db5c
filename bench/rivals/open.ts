import { ClientWithoutCluster } from "../bare.ts"
import { BrokerClient } from "./broker.ts"
import { PolledLock } from "./polled-lock.ts"
import type { Rival, RivalPlace } from "./rival.ts"

export async function openRival(place: RivalPlace): Promise<Rival> {
  switch (place.type) {
    case "alone":
      return new ClientWithoutCluster(place.tokenUrl, place.clientId, place.at)
    case "broker":
    case "careful":
      return BrokerClient.open(place.at)
    case "sqlite":
      return new PolledLock(place)
    case "redis":
      // Loaded only for this way, so that the other measurements do not pay for it.
      return (await import("./redis-lock.ts")).RedisLock.open(place)
    default:
      return place.type satisfies never
  }
}
