/** The bundled program of `shared-worker.ts`. The build replaces this module. */
export const WORKER_TEXT: string = ""
