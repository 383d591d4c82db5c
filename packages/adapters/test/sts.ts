/** Answers `AssumeRoleWithWebIdentity` as AWS STS does (API reference, 2011-06-15). */

import { serve } from "./api.ts"

export interface Sts {
  readonly url: string
  /** The tokens that it was sent, in order. */
  readonly tokens: readonly string[]
  /** Returns the error code for a request, or null if the request gets credentials. */
  refuses: (form: URLSearchParams) => string | null
}

export async function sts(): Promise<Sts> {
  const tokens: string[] = []
  const url = await serve((_, response, body) => {
    const form = new URLSearchParams(body)
    tokens.push(form.get("WebIdentityToken") ?? "")
    const code = made.refuses(form)
    response.writeHead(code === null ? 200 : 400, { "content-type": "text/xml" })
    response.end(code === null ? credentials() : failure(code))
  })
  const made: Sts = { url, tokens, refuses: () => null }
  return made
}

export const SECRET = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYzEXAMPLEKEY"

function credentials(): string {
  const expiration = new Date(Date.now() + 3_600_000).toISOString().replace(/\.\d+/, "")
  return `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
  <AssumeRoleWithWebIdentityResult>
    <SubjectFromWebIdentityToken>ada</SubjectFromWebIdentityToken>
    <AssumedRoleUser>
      <Arn>arn:aws:sts::123456789012:assumed-role/Reader/quorate</Arn>
      <AssumedRoleId>AROACLKWSDQRAOEXAMPLE:quorate</AssumedRoleId>
    </AssumedRoleUser>
    <Credentials>
      <SessionToken>AQoDYXdzEE0a8ANXXXXXXXXNO1ewxE5TijQyp+IEXAMPLE==</SessionToken>
      <SecretAccessKey>${SECRET}</SecretAccessKey>
      <Expiration>${expiration}</Expiration>
      <AccessKeyId>ASgeIAIOSFODNN7EXAMPLE</AccessKeyId>
    </Credentials>
  </AssumeRoleWithWebIdentityResult>
</AssumeRoleWithWebIdentityResponse>`
}

function failure(code: string): string {
  return `<ErrorResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
  <Error><Type>Sender</Type><Code>${code}</Code><Message>as it is</Message></Error>
  <RequestId>ad4156e9-bce1-11e2-82e6-6b6efEXAMPLE</RequestId>
</ErrorResponse>`
}
