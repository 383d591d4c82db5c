/** The program of a shared worker, which runs one job. Other tabs connect only to keep it alive. */

import { type Job, runJob } from "./job.ts"
import { serve } from "./serve.ts"

declare const self: { onconnect: (event: MessageEvent) => void; close(): void }

let work: Promise<void> | undefined
self.onconnect = ({ ports: [port] }) => {
  port!.onmessage = (event) => {
    work ??= serve(event, (job: Job) => runJob(job, fetch)).finally(() => self.close())
  }
}
