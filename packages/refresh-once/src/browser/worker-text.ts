/** The bundled program of `worker.ts`. The build replaces this module. */
export const WORKER_TEXT: string = ""
