/** For packages: the placeholders that adopted programs hold instead of a refresh token. */

export {
  deriveKeyForPurpose,
  digestOf,
  isPlaceholder,
  isSameText,
  placeholderId,
  allPlaceholdersForSecret,
  placeholderFromSecret,
} from "../io/machine/keys/placeholders.ts"
