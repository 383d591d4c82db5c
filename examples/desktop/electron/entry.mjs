/**
 * The file that an Electron application names as `main` in its package.json. If this is one of
 * quorate's own processes, it works here and ends. In the application itself, `runProgram` returns
 * at once. Don't add other imports here, because they would run first.
 */

import { runProgram } from "quorate/program"

await runProgram()
await import("./main.mjs")
