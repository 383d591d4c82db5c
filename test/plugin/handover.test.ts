import { expect, test, vi } from "vitest"

import { dropRefusedLogin, exportLogin, importLogin } from "../../src/plugin/handover.ts"
import type { Session } from "../../src/session/types.ts"

const TARGET = { file: "tokens.json", at: "/refresh_token", standIn: "placeholder" }

test.each<[string, (session: Session) => Promise<void>]>([
  ["exports", (session) => exportLogin(session, TARGET)],
  ["imports", (session) => importLogin(session, { access_token: "a", refresh_token: "r" }, 1)],
  ["drops", (session) => dropRefusedLogin(session)],
])("a program that runs an older release %s no login until it is restarted", async (_, step) => {
  const older = { login: vi.fn<Session["login"]>(), logout: vi.fn<Session["logout"]>() }

  await expect(step(older as unknown as Session)).rejects.toMatchObject({ code: "RESTART_NEEDED" })
  expect([...older.login.mock.calls, ...older.logout.mock.calls]).toEqual([])
})
