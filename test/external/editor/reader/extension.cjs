/** An extension that uses the login of another one. Its window's status bar says which process it runs in, and which token it has. */

const { createHash } = require("node:crypto")

const { authentication, window } = require("vscode")

exports.activate = ({ subscriptions }) => {
  const item = window.createStatusBarItem()
  item.show()
  const ask = async (options) => {
    const session = await authentication.getSession("example", [], options)
    const token = createHash("sha256").update(session?.accessToken ?? "")
    item.text = `reader ${process.pid} ${session === undefined ? "none" : token.digest("hex").slice(0, 8)}`
  }
  subscriptions.push(authentication.onDidChangeSessions(() => ask({ silent: true })))
  return ask({ createIfNone: true })
}
