/** The gateway's page. */

import { start } from "./page.ts"

start()
