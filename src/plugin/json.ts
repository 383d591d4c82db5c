/** For packages: the JSON forms of a status and a token. */

export { memberJson, statusJson, tokenJson, unixSeconds } from "../session/status/json.ts"
export type { JsonObject, JsonValue } from "../session/status/json.ts"
