/** The default of `LoginOptions.timeoutMs`. The CLI announces it without loading a login's code. */
export const LOGIN_TIMEOUT_MS = 300_000
