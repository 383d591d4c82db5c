/** The programs that are adopted, and the user's gateway that serves them. */

export {
  adoptedPrograms,
  clientForFile,
  expireProgramTokens,
  finishMovesInBackground,
  publishPlaceholders,
  readLoginReleaseNote,
  removeProgram,
  writeLoginReleaseNote,
  writeNote,
} from "../adopted.ts"
export { followGateway } from "../gateway-proof.ts"
export type { GatewayIdentity } from "../gateway-proof.ts"
export { hasMoves } from "../moves/records.ts"
export { gatewayUrlsInFiles, localGatewayPortsInFiles } from "../other-ports.ts"
export {
  currentAddress,
  devicesWithOldPlaceholders,
  gatewayAddress,
  gatewayIdentityKey,
  hasPrograms,
  identifyGateway,
  portTakenText,
} from "../user-gateway.ts"
