/**
 * Chooses the environment variables for quorate's background processes, which continue after the
 * program that started them has ended.
 */

/** Without these, this executable may not start at all, as in a snap or with nix-ld. */
export const LOADER_VARIABLES: readonly string[] = [
  "LD_LIBRARY_PATH",
  "DYLD_LIBRARY_PATH",
  "DYLD_FALLBACK_LIBRARY_PATH",
  "DYLD_FRAMEWORK_PATH",
  "NIX_LD",
  "NIX_LD_LIBRARY_PATH",
]
/**
 * The other variables that a background process gets. They say which certificates to trust and
 * where the keychain is, and Windows needs some of them. None of them can contain a secret or a
 * command, or loads code that the executable doesn't ask for.
 */
const KEPT_VARIABLES = [
  "SSL_CERT_FILE",
  "SSL_CERT_DIR",
  "NODE_EXTRA_CA_CERTS",
  "NODE_USE_SYSTEM_CA",
  "NODE_COMPILE_CACHE",
  // A committer gets the rest of the application's environment only after it has started. It must
  // apply the same limit as any other primary process.
  "QUORATE_REFRESHES_PER_MINUTE",
  // That process also updates the note by which a restored profile is detected. These four say
  // where that is.
  "HOME",
  "USERPROFILE",
  "XDG_STATE_HOME",
  "LOCALAPPDATA",
  // For a storage witness it needs the user's git, and the agent that has the SSH key.
  "PATH",
  "SSH_AUTH_SOCK",
  "DBUS_SESSION_BUS_ADDRESS",
  "XDG_RUNTIME_DIR",
  "SystemRoot",
  "TEMP",
  "TMP",
  "TMPDIR",
] as const
/** Node's flags that decide which certificates to trust. */
const CERTIFICATES = ["--use-system-ca", "--use-openssl-ca", "--use-bundled-ca"]

/** @param electronAsNode true if Electron's own executable runs as Node. */
export function backgroundEnvironment(
  env: NodeJS.ProcessEnv,
  flags: readonly string[],
  electronAsNode: boolean,
): Readonly<Record<string, string>> {
  const certificates = certificateOptions(env, flags)
  return {
    ...pickVariables(env, [...LOADER_VARIABLES, ...KEPT_VARIABLES]),
    ...(certificates === "" ? {} : { NODE_OPTIONS: certificates }),
    ...(electronAsNode ? { ELECTRON_RUN_AS_NODE: "1" } : {}),
  }
}

/** Returns this process's own choice of certificates, for the `NODE_OPTIONS` of another one. */
export function certificateOptions(env: NodeJS.ProcessEnv, flags: readonly string[]): string {
  const options = [...(env["NODE_OPTIONS"] ?? "").split(/\s+/), ...flags]
  return CERTIFICATES.filter((flag) => options.includes(flag)).join(" ")
}

/** Returns those of the named variables that are set. */
export function pickVariables(
  env: NodeJS.ProcessEnv,
  names: readonly string[],
): Readonly<Record<string, string>> {
  return Object.fromEntries(names.flatMap((name) => (env[name] ? [[name, env[name]]] : [])))
}
