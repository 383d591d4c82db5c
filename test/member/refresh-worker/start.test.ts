import { expect, onTestFinished, test } from "vitest"

import {
  refreshWorkerArguments,
  childProcessEnvironment,
} from "../../../src/member/refresh-worker/start-process.ts"
import { siblingProgramArgument } from "../../../src/io/machine/child-program.ts"

test("a refresh worker's environment has what certificates, the keychain and git need, and nothing that could be a secret or a command", () => {
  const env = {
    PATH: "/nowhere",
    SSH_AUTH_SOCK: "/run/agent",
    GIT_SSH_COMMAND: "sshpass -p secret ssh",
    API_TOKEN: "secret",
    LD_LIBRARY_PATH: "/snap/app/lib",
    LD_PRELOAD: "./x.so",
    NODE_OPTIONS: "--require ./spy.cjs --use-system-ca --inspect",
    SSL_CERT_FILE: "/etc/ours.pem",
    DBUS_SESSION_BUS_ADDRESS: "unix:path=/run/user/1/bus",
  }

  const { NODE_COMPILE_CACHE: cache, ...passed } = childProcessEnvironment(
    env,
    ["--use-openssl-ca"],
    false,
  )

  expect(cache).toMatch(/node_modules.\.cache/)
  expect(passed).toEqual({
    PATH: "/nowhere",
    LD_LIBRARY_PATH: "/snap/app/lib",
    SSH_AUTH_SOCK: "/run/agent",
    SSL_CERT_FILE: "/etc/ours.pem",
    DBUS_SESSION_BUS_ADDRESS: "unix:path=/run/user/1/bus",
    NODE_OPTIONS: "--use-system-ca --use-openssl-ca",
  })
})

test("a refresh worker that Electron's executable runs is started as Node", () => {
  expect(childProcessEnvironment({}, [], true)).toMatchObject({ ELECTRON_RUN_AS_NODE: "1" })
  expect(childProcessEnvironment({}, [], false)).not.toHaveProperty("ELECTRON_RUN_AS_NODE")
})

test("an application of the Mac App Store starts no process, which its sandbox would not let live", () => {
  expect(refreshWorkerArguments()).toHaveLength(1)
  Object.assign(process, { mas: true })
  onTestFinished(() => void Reflect.deleteProperty(process, "mas"))

  expect(refreshWorkerArguments()).toBeNull()
  expect(siblingProgramArgument(import.meta.url, "start.test")).toBeNull()
})

test.each([
  { XDG_STATE_HOME: "/data/state", LOCALAPPDATA: "D:/state" },
  { HOME: "/data/another home" },
  { USERPROFILE: "D:/ada" },
])("a background process uses the directories that the user has chosen: %j", (env) => {
  expect(childProcessEnvironment(env, [], false)).toMatchObject(env)
})
