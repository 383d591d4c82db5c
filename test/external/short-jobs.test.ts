import { onTestFinished } from "vitest"

import { redisServer } from "../../cluster/stores/redis-server.ts"
import { testShortJobs } from "../../packages/fleet/test/short-jobs.ts"

testShortJobs(async () => {
  const redis = await redisServer()
  onTestFinished(() => redis.remove())
  return {
    cluster: { redis: redis.url },
    rejectWrites: (isOn) => redis.admin("CONFIG", "SET", "maxmemory", isOn ? "1" : "0"),
    beAway: (isOn) => (isOn ? redis.stop("SIGTERM") : redis.start()),
  }
})
