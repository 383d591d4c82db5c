/**
 * Calls functions of the application, such as event listeners, so that their errors can't stop
 * quorate.
 */

/**
 * Shows a listener's error to the application as a warning. If it were thrown here, it would stop
 * the member in the middle of its work, or crash the application.
 */
export function callListener<T>(listener: (news: T) => void, news: T): void {
  try {
    listener(news)
  } catch (error) {
    process.emitWarning(error instanceof Error ? error : String(error))
  }
}
