// @module-tag long

// A login that the user asks for while there is one that works.

import { beforeEach, expect, test } from "vitest"

import { joinCluster } from "../../../src/session/process/join/join.ts"
import { visit } from "../../../test/process/cli/person.ts"
import { open } from "../../../test/session/profiles.ts"
import { logIn } from "../src/log-in.ts"
import { type LoginFolder, loginFolderFor } from "../src/login-folder.ts"
import { ownHome, remoteServer } from "./remote.ts"

beforeEach(ownHome)

function user(url: string, account?: string) {
  const folder = loginFolderFor({ url, account })
  const pages: URLSearchParams[] = []
  const login = (isRequested: boolean, answer = "allow"): Promise<unknown> => {
    const openBrowser = (page: string): void => {
      pages.push(new URL(page).searchParams)
      void visit(page, { answer }).catch(() => {})
    }
    const options = { url, account, isRequested, key: "file", way: "browser", openBrowser } as const
    return logIn(folder, options, () => {}, AbortSignal.timeout(120_000))
  }
  return { folder, login, pages }
}

const sessionOf = (folder: LoginFolder) =>
  open({ profile: folder.profile(folder.record()?.profile ?? "") })

test("it opens a page with the same client and a choice of account, and a bridge's opens none", async () => {
  const { folder, login, pages } = user((await remoteServer()).url)
  await login(true)

  await login(false)
  expect(pages).toHaveLength(1)
  await expect(login(true, "deny")).rejects.toMatchObject({ code: "DECLINED" })
  const session = await sessionOf(folder)
  expect(await session.getToken({ mode: "force" })).toMatchObject({ epoch: 1, generation: 2 })
  await login(true)

  await expect.poll(() => session.getToken()).toMatchObject({ epoch: 2 })
  expect(new Set(pages.map((page) => page.get("client_id"))).size).toBe(1)
  expect(pages.map((page) => page.get("prompt"))).toEqual([
    "consent",
    "login consent",
    "login consent",
  ])
})

test("a finished join counts as that login, and the next one is for both machines", async () => {
  const { url } = await remoteServer()
  const [desk, laptop] = [user(url), user(url, "other")]
  await desk.login(true)
  const session = await sessionOf(desk.folder)
  const { ticket } = await session.invite()
  await joinCluster({ profile: laptop.folder.profile("1"), ticket, key: "file" })

  await laptop.login(true)
  expect(laptop.pages).toEqual([])
  await laptop.login(true)

  expect(laptop.pages[0]?.get("client_id")).toBe(desk.pages[0]?.get("client_id"))
  await expect.poll(() => session.getToken()).toMatchObject({ epoch: 2 })
})
