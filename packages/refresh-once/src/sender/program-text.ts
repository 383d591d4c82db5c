/**
 * The sender's program, as a CommonJS script. It runs the variable `job`.
 *
 * The build replaces this module with the bundled text of `main.ts` (`scripts/sender-program.ts`).
 * So an application's bundler cannot rewrite the program, and it needs no file of the package.
 */
export const programText: string = `import(${JSON.stringify(new URL("main.ts", import.meta.url))}).then(({ main }) => main(job))`
