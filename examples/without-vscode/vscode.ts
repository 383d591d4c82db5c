/**
 * Imitates the parts of the module `vscode` that `vscode/extension.ts` uses. It runs in `host.ts`,
 * and the window is at the other end of the process's channel.
 */

import type * as vscode from "vscode"

import type { FromHost } from "./window.ts"

export const tell = (message: FromHost): void => void process.send?.(message)

let registered: vscode.AuthenticationProvider | undefined

export function provider(): vscode.AuthenticationProvider {
  if (registered === undefined) throw new Error("the extension has registered no provider")
  return registered
}

export const authentication = {
  registerAuthenticationProvider(
    _id: string,
    _label: string,
    one: vscode.AuthenticationProvider,
  ): vscode.Disposable {
    registered = one
    return { dispose() {} }
  },
}

export const window = {
  showErrorMessage: (text: string): void => tell({ type: "shown", text }),
  withProgress<T>(
    { title = "" }: vscode.ProgressOptions,
    task: (
      progress: vscode.Progress<{ message?: string }>,
      token: vscode.CancellationToken,
    ) => Thenable<T>,
  ): Thenable<T> {
    tell({ type: "shown", text: title })
    const report = ({ message = "" }: { message?: string }): void =>
      tell({ type: "shown", text: message })
    const onCancellationRequested = (): vscode.Disposable => ({ dispose() {} })
    return task({ report }, { isCancellationRequested: false, onCancellationRequested })
  },
}

export const workspace = {
  getConfiguration: (): ReadonlyMap<string, unknown> =>
    new Map([["proxy", process.env["EXAMPLE_PROXY"]]]),
  onDidChangeConfiguration: (): vscode.Disposable => ({ dispose() {} }),
}

export const ProgressLocation = { Notification: 15 } as const
export const Uri = { parse: (text: string): URL => new URL(text) }
export const env = {
  remoteName: undefined,
  async openExternal({ href }: URL): Promise<boolean> {
    tell({ type: "opened", url: href })
    return true
  },
}

export class EventEmitter<T> {
  readonly #listeners = new Set<(event: T) => unknown>()
  readonly event = (listener: (event: T) => unknown): vscode.Disposable => {
    this.#listeners.add(listener)
    return { dispose: () => void this.#listeners.delete(listener) }
  }
  fire(event: T): void {
    for (const listener of this.#listeners) listener(event)
  }
}
