/** The address of an AWS service in a region. China and the European cloud have their own domains. */
export function awsEndpoint(service: "s3" | "sts", region: string): string {
  const domain = region.startsWith("cn-") ? "com.cn" : region.startsWith("eusc-") ? "eu" : "com"
  return `https://${service}.${region}.amazonaws.${domain}`
}
