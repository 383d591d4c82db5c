// @module-tag full

import { testShortJobs } from "./short-jobs.ts"
import { EtcdStandIn } from "./stores/etcd-stand-in.ts"

testShortJobs(async () => {
  const etcd = await EtcdStandIn.start()
  return {
    cluster: { etcd: etcd.url },
    rejectWrites: (isOn) => (etcd.isFull = isOn),
    beAway: (isOn) => (etcd.isAway = isOn),
  }
})
