/**
 * Property tests use the same values in each run. So a failure can be repeated alone and on another
 * machine.
 */

import * as fc from "fast-check"

fc.configureGlobal({ seed: 1 })
