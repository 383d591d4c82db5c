/** For packages: the placeholders that adopted programs hold instead of a refresh token. */

export { allPlaceholdersForSecret } from "../io/machine/compat/shared-key-placeholders.ts"
export {
  deriveKeyForPurpose,
  digestOf,
  isPlaceholder,
  isSameText,
  placeholderId,
  placeholderFromSecret,
} from "../io/machine/keys/placeholders.ts"
