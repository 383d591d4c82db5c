/**
 * A VS Code extension with an authentication provider. Other extensions get a token with
 * `vscode.authentication.getSession("example", [])`. Each window has its own extension host. All of
 * them share one login and are notified about each new token.
 */

import { join } from "node:path"

import { describeError, isQuorateError, openSession, type Session } from "quorate"
import * as vscode from "vscode"

const inherited = { ...process.env }
let provider: Provider | undefined

export function activate(context: vscode.ExtensionContext): void {
  useEditorProxy()
  // The login and its key are on the machine where this code runs. If a remote window is opened
  // from another computer, they are on the remote machine.
  provider = new Provider(join(context.globalStorageUri.fsPath, "login"))
  context.subscriptions.push(
    vscode.authentication.registerAuthenticationProvider("example", "Example", provider),
    vscode.workspace.onDidChangeConfiguration((change) => {
      if (change.affectsConfiguration("http")) useEditorProxy()
    }),
  )
}

/** quorate opens its own connections, and takes their proxy from these variables. */
function useEditorProxy(): void {
  const settings = vscode.workspace.getConfiguration("http")
  const proxy =
    settings.get<string>("proxy") || inherited["https_proxy"] || inherited["HTTPS_PROXY"]
  // Other extensions share the variables, so leave them alone where there has been no proxy.
  if (!proxy && !process.env["https_proxy"]) return
  const except =
    settings.get<string[]>("noProxy")?.join() || inherited["no_proxy"] || inherited["NO_PROXY"]
  Object.assign(process.env, {
    https_proxy: proxy ?? "",
    no_proxy: except ?? "",
    NODE_USE_ENV_PROXY: "1",
  })
}

/**
 * VS Code waits up to 5 seconds for this function. It doesn't wait for anything in `subscriptions`.
 */
export function deactivate(): Promise<void> | undefined {
  return provider?.close()
}

/** VS Code asks the provider before each use, so it never stores a token. */
class Provider implements vscode.AuthenticationProvider {
  readonly #profile: string
  readonly #changes =
    new vscode.EventEmitter<vscode.AuthenticationProviderAuthenticationSessionsChangeEvent>()
  readonly onDidChangeSessions = this.#changes.event
  #opening: Promise<Session> | undefined
  #last: vscode.AuthenticationSession | undefined

  constructor(profile: string) {
    this.#profile = profile
    // Opens the session for its events. If that fails, the next caller who asks for a token gets
    // the error.
    this.#session().catch(() => {})
  }

  async close(): Promise<void> {
    const session = await this.#opening?.catch(() => undefined)
    await session?.close()
  }

  async getSessions(): Promise<vscode.AuthenticationSession[]> {
    try {
      const session = await this.#session()
      const { accessToken, epoch, scope, subject } = await session.getToken()
      // VS Code remembers for each account which extensions may use it.
      const account = { id: subject ?? "example", label: session.status().account ?? "Example" }
      return [{ id: String(epoch), accessToken, account, scopes: scope?.split(" ") ?? [] }]
    } catch (error) {
      // VS Code then asks the user whether to log in.
      if (isQuorateError(error) && error.kind === "login") return []
      throw forPerson(error)
    }
  }

  /** Called when the user has agreed to log in. */
  async createSession(): Promise<vscode.AuthenticationSession> {
    const options = {
      location: vscode.ProgressLocation.Notification,
      title: "Log in to Example in your browser",
      cancellable: true,
    }
    await vscode.window.withProgress(options, async (progress, cancelled) => {
      const ends = new AbortController()
      cancelled.onCancellationRequested(() => ends.abort())
      try {
        const session = await this.#session()
        await session.login({
          // In a remote window, the browser runs on another machine than this code.
          way: vscode.env.remoteName === undefined ? "browser" : "device",
          openBrowser: open,
          signal: ends.signal,
          progress(step) {
            if (step.type !== "code") return
            const page = step.completeUrl ?? step.url
            progress.report({ message: `Enter ${step.userCode} at [${step.url}](${page})` })
            void open(page)
          },
        })
      } catch (error) {
        const reason = forPerson(error)
        // VS Code only reports the error to the extension that asked for the login.
        if (!ends.signal.aborted) void vscode.window.showErrorMessage(reason.message)
        throw reason
      }
    })
    const [session] = await this.getSessions()
    if (session === undefined) throw new Error("Log in again.")
    return session
  }

  async removeSession(): Promise<void> {
    const session = await this.#session()
    await session.logout({ revoke: true })
  }

  /** After a failure, the next caller tries again. */
  #session(): Promise<Session> {
    this.#opening ??= this.#open().catch((error: unknown) => {
      this.#opening = undefined
      throw error
    })
    return this.#opening
  }

  async #open(): Promise<Session> {
    const session = await openSession({
      profile: this.#profile,
      // The keychain needs native code, which this extension doesn't ship.
      key: "file",
      provider: {
        issuer: process.env["EXAMPLE_ISSUER"] ?? "https://login.example.com",
        clientId: "quorate-public",
      },
    })
    session.subscribe((event) => {
      if (event.type === "token") void this.#tellChange()
      if (event.type !== "status" || event.status.stage !== "relogin") return
      void this.#tellChange()
      // After the server has ended a login, its last token may still work for a while.
      const leftMs = (event.status.expiresAt ?? 0) - Date.now()
      if (leftMs > 0) setTimeout(() => void this.#tellChange(), leftMs + 1_000).unref()
    })
    void this.#tellChange()
    return session
  }

  async #tellChange(): Promise<void> {
    const before = this.#last
    const [now] = await this.getSessions().catch(() => [])
    this.#last = now
    if (before?.accessToken === now?.accessToken) return
    const isSame = before?.id === now?.id
    this.#changes.fire({
      added: now === undefined || isSame ? [] : [now],
      removed: before === undefined || isSame ? [] : [before],
      changed: now === undefined || !isSame ? [] : [now],
    })
  }
}

/** Opens the user's browser, even if this code runs on another machine. */
const open = (url: string): Thenable<boolean> => vscode.env.openExternal(vscode.Uri.parse(url))

/** Makes an error whose message can be shown to the user. */
function forPerson(error: unknown): Error {
  const { text, title } = describeError(error)
  return new Error(text === "" ? title : `${title}. ${text}`, { cause: error })
}
