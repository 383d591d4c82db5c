/**
 * The hosts on which users log in to Entra ID: worldwide, for the US government, in China, and in
 * the sovereign clouds of France, Germany and Singapore.
 */
export const ENTRA_HOST: RegExp =
  /^login\.(?:microsoftonline\.(?:com|us)|partner\.microsoftonline\.cn|chinacloudapi\.cn|sovcloud-identity\.(?:fr|de|sg))$/
