#!/bin/sh
# The command in a checkout, in this very process, on the repository's own Node: as `npm install` built it, or, after an edit, the
# TypeScript as it stands. The package has dist/lib/entry.cjs instead.
file=$(readlink -f "$0")
root=${file%/scripts/*}
node=$root/node_modules/.bin/node
[ -x "$node" ] || node=node
if . "$root/scripts/built.sh"; then exec "$node" "$root/dist/checkout/entry.cjs" "$@"; fi
# An older Node of the system's own cannot even read the file that would say so.
[ "$node" != node ] || node -e '
  if (parseInt(process.versions.node) >= 26) process.exit(0)
  console.error(`quorate: quorate needs Node 26 or later, and this is ${process.versions.node}`)
  process.exit(2)
' || exit
exec "$node" "$root/packages/cli/src/entry.ts" "$@"
