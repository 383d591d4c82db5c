// QUORATE_LOG, as users set it when somebody asks them for a log.

import { expect, test } from "vitest"

import { lab } from "./quorate.ts"

test("QUORATE_LOG=debug writes to stderr, and leaves stdout unchanged", async () => {
  const one = await lab()
  const { access_token: token } = await one.loggedIn()
  one.environment = { QUORATE_LOG: "debug" }

  const quick = await one.start("token").ended
  const whole = await one.start("token", "--force", "--json").ended

  expect(quick).toMatchObject({ code: 0, stdout: `${token}\n` })
  expect(quick.stderr).toMatch(
    /^\S+ quorate\[\d+\] info used the cached token .*: epoch=1 generation=1\n$/,
  )
  expect(JSON.parse(whole.stdout)).toMatchObject({ generation: 2 })
  expect(whole.stderr).toMatch(/ debug raft role: role=leader term=\d+\n/)
})

test("the gateway's log names the clients that were rejected, and shows no secret and no query", async () => {
  const one = await lab()
  await one.loggedIn()
  const secret = (await one.run("gateway", "secret")).stdout.trim()
  one.environment = { QUORATE_LOG: "debug" }
  const gateway = one.start("gateway", "--listen", "127.0.0.1:0")
  const [, url = ""] = await gateway.prints(/listening at (\S+)/)

  for (const given of [secret, "a-wrong-secret"]) {
    await fetch(`${url}/v1/token?rejected=sha256:${"0".repeat(64)}`, {
      headers: { authorization: `Bearer ${given}` },
    })
  }
  gateway.process.kill("SIGTERM")
  const { stderr } = await gateway.ended

  expect(stderr).toMatch(/request: method=GET path=\/v1\/token client=default status=200 ms=\d+\n/)
  expect(stderr).toMatch(/request: method=GET path=\/v1\/token status=401 problem=UNAUTHORIZED /)
  for (const hidden of [secret, "a-wrong-secret", "sha256"]) expect(stderr).not.toContain(hidden)
})
