/** For packages: the placeholders that adopted programs hold instead of a refresh token. */

export {
  derivedFrom,
  digestOf,
  isPlaceholder,
  isSameText,
  placeholderId,
  placeholdersWith,
  placeholderWith,
} from "../io/machine/keys/placeholders.ts"
