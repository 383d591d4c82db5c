/**
 * The text before and after each script of the executable. The script exports values by assigning
 * to `exports` or `module.exports`.
 */
export const WRAPPER: Readonly<Record<"head" | "tail", string>> = {
  head: '(function (exports, require, module) { "use strict";',
  tail: "})",
}
