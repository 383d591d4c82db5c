/** Imitates Electron's `safeStorage`. It protects nothing. */
export const safeStorage = {
  isEncryptionAvailable: () => true,
  encryptString: (text) => Buffer.from(`v11${text}`),
  decryptString: (sealed) => String(sealed).slice(3),
}
