/**
 * Sets a key of a map that keeps only its newest entries. Otherwise others could fill the memory.
 *
 * @param max how many entries the map keeps.
 */
export function setInBoundedMap<K, V>(map: Map<K, V>, key: K, value: V, max: number): void {
  map.delete(key)
  map.set(key, value)
  const [oldest] = map.keys()
  if (map.size > max && oldest !== undefined) map.delete(oldest)
}
