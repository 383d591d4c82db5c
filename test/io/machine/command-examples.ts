/**
 * An example argument and an example answer for each command of the cluster. A new command doesn't
 * compile until it is added here.
 */

import type { ProviderSettings } from "../../../src/core/oauth/types.ts"
import type {
  CommandReturnValue,
  CommandArgument,
  CommandName,
} from "../../../src/core/ports/commands.ts"

type Examples = {
  readonly [C in CommandName]: {
    readonly argument: CommandArgument<C>
    readonly answer: CommandReturnValue<C>
  }
}

const settings: ProviderSettings = {
  issuer: "https://as.example",
  tokenEndpoint: null,
  clientId: "app",
  clientAuthentication: "none",
  scope: null,
  replayPolicy: { type: "strict" },
}
const tokens = {
  accessToken: "access-1",
  tokenType: "Bearer",
  refreshToken: "refresh-1",
  expiresInSeconds: 300,
  scope: null,
  refreshExpiresInSeconds: null,
  subject: null,
}
const token = {
  accessToken: "access-1",
  tokenType: "Bearer",
  expiresAtMs: 300_000,
  endsAtUptimeMs: 300_000.5,
  generation: 1,
  epoch: 1,
  scope: null,
  refreshedHere: true,
}
const newcomer = {
  key: "z6Mk",
  name: "phone",
  encryptionKey: new Uint8Array(32),
  capability: "full",
  addresses: [],
} as const
const survivors = [{ id: "m.1", term: 3, index: 40, epoch: 1, generation: 2 }]

export const EXAMPLES: Examples = {
  configure: { argument: { settings, clientSecret: "s" }, answer: undefined },
  introduce: {
    argument: { provider: { settings, clientSecret: null, format: { encoding: "json" } } },
    answer: undefined,
  },
  login: { argument: { login: { tokens, issuedAtMs: 5, after: 3 } }, answer: token },
  logout: {
    argument: { heir: { file: "/home/ada/rclone.conf", at: "/box/token", standIn: "s" } },
    answer: undefined,
  },
  "take-over": {
    argument: { preview: true },
    answer: { type: "risky", because: "in_doubt", holder: "m.2" },
  },
  recover: {
    argument: { preview: false },
    answer: { type: "possible", survivors, best: "m.1", holder: "m.2" },
  },
  admit: { argument: { newcomer, vote: true }, answer: new Uint8Array(5) },
  "leave-ticket": { argument: { lifetimeMs: 1_000, vote: true }, answer: "QUORATE1" },
  harden: { argument: { preview: true }, answer: undefined },
  "witness-storage": {
    argument: {
      url: "s3://bucket/key",
      keys: { accessKeyId: "a", secretAccessKey: "b", sessionToken: "c" },
    },
    answer: undefined,
  },
  renounce: { argument: {}, answer: undefined },
  leave: { argument: {}, answer: undefined },
  "sign-out": {
    argument: { force: true, login: "key 1", risks: ["quorum"], refusesLast: true },
    answer: undefined,
  },
  remove: { argument: { member: "m.2", holderIsGone: true }, answer: true },
  revoke: { argument: { compromised: false }, answer: true },
}
